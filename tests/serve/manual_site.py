#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Builds the site of the manual, checks its pages, and searches it in Chromium, opened from files.

LEAT_SITE names a site that is built already. Screenshots are left in the build directory, as manual-*.png.
"""
import base64
import html
import os
import re
import subprocess
import time
import unittest
from pathlib import Path
from urllib.parse import unquote, urlsplit

from browser import Browser
from harness import BUILD, ROOT

SITE = Path(os.environ.get("LEAT_SITE", BUILD / "site")).resolve()
SCREENS = {"wide": (1440, 900, "light"), "narrow": (390, 844, "dark")}
# The search dialog is in a shadow tree.
DIALOG = "[...document.body.children].find(child => child.shadowRoot?.querySelector('input'))?.shadowRoot"


def setUpModule():
    if "LEAT_SITE" not in os.environ:
        subprocess.run([ROOT / "scripts/docs", SITE], check=True)


def article(page):
    return page.read_text(encoding="utf-8").partition("<article")[2].partition("</article>")[0]


def letters(text):
    return re.sub(r"\W", "", text)


class Pages(unittest.TestCase):
    def test_links_lead_somewhere_and_nothing_is_loaded_from_elsewhere(self):
        # Only a server shows 404.html, whose links are absolute.
        pages = {str(page): page.read_text(encoding="utf-8") for page in SITE.rglob("*.html") if page.name != "404.html"}
        self.assertGreater(len(pages), 100)
        broken = []
        for page, text in pages.items():
            for tag, link in set(re.findall(r'<(\w+)[^<>]* (?:href|src)="([^"]*)"', text)):
                url = urlsplit(html.unescape(link))
                target = os.path.normpath(f"{page}/../{unquote(url.path)}") if url.path else page
                if url.netloc:
                    is_good = tag == "a"
                else:
                    is_good = f'id="{url.fragment}"' in pages.get(target, "") if url.fragment else os.path.isfile(target)
                broken += [] if is_good else [f"{page}: {link}"]
        self.assertEqual(broken, [])

    def test_each_page_has_its_tables_lists_and_code_blocks(self):
        for source in [ROOT / "README.md", *ROOT.glob("docs/**/*.md"), *ROOT.glob("operators/**/README.md")]:
            with self.subTest(source):
                page = article(SITE / str(source.relative_to(ROOT).with_suffix(".html")).replace("README", "index"))
                prose = re.sub(r"^ *```.*?^ *```", "", source.read_text(encoding="utf-8"), flags=re.M | re.S)
                self.assertEqual(page.count("<tr>"), len(re.findall(r"^\|(?!---)", prose, re.M)))
                self.assertEqual(page.count("<li>"), len(re.findall(r"^ *(?:-|\d+\.) ", prose, re.M)))
                self.assertNotIn("```", page)

    def test_the_c_api_shows_each_function_and_comment(self):
        for header in ROOT.glob("include/leat/*.h"):
            with self.subTest(header.name):
                source, page = header.read_text(encoding="utf-8"), article(SITE / f"include/leat/{header.name}.html")
                shown = letters(html.unescape(re.sub(r"<[^>]*>", "", page)))
                comments = re.findall(r"/\*\*(?:\n \* @file \S+)?(.*?)\*/", source, re.S)
                self.assertEqual([comment for comment in comments if letters(comment) not in shown], [])
                functions = re.findall(r"^\w[^(\n]*\b(leat_\w+)\(", source, re.M)
                self.assertEqual([name for name in functions if f'<h3 id="{name}' not in page], [])

    def test_a_directory_with_other_files_is_refused(self):
        refusal = subprocess.run([ROOT / "scripts/docs", SITE / "assets"], capture_output=True, text=True, check=False)
        self.assertEqual(refusal.returncode, 2)
        self.assertIn("name a new or empty directory", refusal.stderr)


class InChromium(unittest.TestCase):
    def wait(self, expression):
        deadline = time.monotonic() + 120
        while not self.browser.value(f"Boolean({expression})"):
            self.assertLess(time.monotonic(), deadline, (expression, self.browser.console))
            time.sleep(0.2)

    def open(self, page):
        url = (SITE / page).as_uri()
        self.browser.call("Page.navigate", url=url)
        self.wait(f"location.href == '{url}' && document.readyState == 'complete'")
        self.assertLessEqual(self.browser.value("document.documentElement.scrollWidth - innerWidth"), 0, page)

    def save(self, name):
        self.browser.value("Promise.allSettled(document.getAnimations().map(animation => animation.finished))")
        (BUILD / f"manual-{name}.png").write_bytes(base64.b64decode(self.browser.call("Page.captureScreenshot")["data"]))

    def search(self, words, page):
        self.browser.value(f"{DIALOG}.querySelector('input').select()")
        self.browser.call("Input.insertText", text=words)
        best = f"[...{DIALOG}.querySelectorAll('a')].slice(0, 5)"
        self.wait(f"{best}.some(link => link.href.startsWith('{(SITE / page).as_uri()}'))")

    def test_the_first_job_is_not_cut_off(self):
        with Browser() as self.browser:
            for width in 1280, 1440:
                self.browser.screen(width, 900, "light")
                self.open("index.html")
                job = "[...document.querySelectorAll('pre code')].find(code => code.innerText.includes('application'))"
                self.assertLessEqual(self.browser.value(f"{job}.scrollWidth - {job}.clientWidth"), 0, width)
            self.save("home")

    def test_pages_fit_the_screen_and_the_search_finds_them(self):
        with Browser() as self.browser:
            for name, screen in SCREENS.items():
                self.browser.screen(*screen)
                for page in "index.html", "docs/start/concepts.html", "docs/reference/metrics.html", "include/leat/keyed.h.html":
                    self.open(page)
                    self.browser.value("document.querySelector('article img, #timers, #prometheus')?.scrollIntoView()")
                    self.save(f"{name}-{Path(page).stem}")
                self.wait(DIALOG)
                self.browser.value("[...document.querySelectorAll('[for=__search], .md-search__button')]"
                                   ".find(button => button.offsetWidth).click()")
                self.wait(f"{DIALOG}.activeElement")
                self.search("KEEP_DELETED_CELLS", "operators/outlets/hbase/index.html")
                self.search("leat_map_put_until", "include/leat/keyed.h.html")
                self.search("late records", "docs/reference/event-time.html")
                self.save(f"{name}-search")
            self.assertEqual(self.browser.console, [])


if __name__ == "__main__":
    unittest.main()
