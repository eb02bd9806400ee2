# SPDX-License-Identifier: Apache-2.0
"""Compares the output that a page shows with all that its commands print.

A page shows each line of standard output and of standard error, in the order of each. It may leave out the log's lines
of level info. All else that it leaves out needs a mark:

    a line with ... in it    the dots stand for any text within that line
    ... (what is left out)   any lines of standard error, so that an extra result is still noticed
    ...                      any lines
"""
import functools
import re


def fits(pattern, line):
    return re.fullmatch(".*".join(map(re.escape, pattern.split("..."))), line) is not None


def is_whole(shown, out, errors):
    """The arguments are lists of lines. The two outputs may be interleaved in any way."""
    @functools.cache
    def rest_fits(at, in_out, in_errors):
        has_out, has_errors = in_out < len(out), in_errors < len(errors)
        if has_errors and " level=info " in errors[in_errors] and rest_fits(at, in_out, in_errors + 1):
            return True
        if at == len(shown):
            return not has_out and not has_errors
        if re.fullmatch(r"\.\.\.( \(.*\))?", shown[at]):
            ends = range(in_out, len(out) + 1) if shown[at] == "..." else [in_out]
            return any(rest_fits(at + 1, end, errors_end) for end in ends for errors_end in range(in_errors, len(errors) + 1))
        return (has_out and fits(shown[at], out[in_out]) and rest_fits(at + 1, in_out + 1, in_errors)) or \
            (has_errors and fits(shown[at], errors[in_errors]) and rest_fits(at + 1, in_out, in_errors + 1))
    return rest_fits(0, 0, 0)


def compare(shown, out, errors):
    """The arguments are texts."""
    assert is_whole(shown.splitlines(), out.splitlines(), errors.splitlines()), \
        f"the page shows\n{shown}\nwhere its commands print\n{out}\nand on standard error\n{errors}"
