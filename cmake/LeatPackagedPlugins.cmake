# SPDX-License-Identifier: Apache-2.0
# The plugins that need a large library, and so come in a package of their own: name, kind, and the package without "leat-".
# The program gets this list, so that it can name the package of a plugin that is not installed.
string(JOIN "," LEAT_PACKAGED_PLUGINS
    [[{"mysql","sink plugin","mysql"}]]
    [[{"postgresql","sink plugin","postgresql"}]]
    [[{"python","operator","python"}]]
    [[{"python_keyed","operator","python"}]]
    [[{"redis","sink plugin","redis"}]])
