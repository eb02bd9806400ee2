# SPDX-License-Identifier: Apache-2.0
# These are the settings of Zensical, the successor of Material for MkDocs. build_site.py adds the menu.
site_name: Leat
extra_css: [leat.css]
extra:
  generator: false
  homepage: index.html
  # With a script of this name, the plugin "offline" loads none from the network.
  polyfills: [iframe-worker.js]
theme:
  variant: classic
  font: false
  icon: { logo: material/waves }
  features: [content.code.copy, navigation.footer, navigation.sections, navigation.tabs, search.highlight, toc.follow]
  palette:
    - media: "(prefers-color-scheme)"
      toggle: { icon: material/brightness-auto, name: Use light colours }
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: custom
      toggle: { icon: material/brightness-7, name: Use dark colours }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: custom
      toggle: { icon: material/brightness-4, name: Use the colours of the system }
plugins: [offline, search]
markdown_extensions:
  - tables
  - toc: { permalink: true, toc_depth: 3, slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } } }
  - pymdownx.highlight: { extend_pygments_lang: [{ name: jsonc, lang: json }] }
  - pymdownx.superfences
