/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Secrets inside ordinary parameters. The parameter's name decides, so plugins of any release and
 * any author are covered:
 *
 *   url         the user part, the path, and the query's values
 *   headers     the value of each item
 *   connection  a password, in the user part of an address or as a setting
 *   user        what follows a colon, as curl takes a password
 *
 * Of `token_command` all but the first word is hidden.
 */
#ifndef LEAT_PLUGIN_PARAMETER_SECRETS_H
#define LEAT_PLUGIN_PARAMETER_SECRETS_H

/** A copy of a parameter's text, or of an item, with "(secret)" in place of these parts. Free it.
 */
char *parameter_secrets_hide(const char *name, const char *text);
/** Keeps the passwords among these parts out of the log. The others may be ordinary words. */
void parameter_secrets_redact(const char *name, const char *text);

#endif
