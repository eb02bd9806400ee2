/* SPDX-License-Identifier: Apache-2.0 */
#include "subkeys.h"

#include "base/try.h"
#include "record/extensions/wording.h"
#include "sql_base/expressions.h"

leat_status subkeys_open(struct subkeys *subkeys, leat_context *ctx, const char *parameter)
{
    const struct expression expression = {parameter, leat_param_string(ctx, parameter),
                                          EXPRESSION_KEY, .has_plain_numbers = true};
    if (expression.text[0] == 0) {
        return LEAT_OK;
    }
    subkeys->layout = stored_hash(STORED_HASH_START, expression.text) | UINT32_C(1) << 31;
    TRY(expressions_compile(ctx, &expression, 1, &subkeys->expression));
    key_form_of(expressions_node(subkeys->expression, 0), leat_is_view(ctx), subkeys->form);
    return LEAT_OK;
}

void subkeys_close(struct subkeys *subkeys)
{
    expressions_free(subkeys->expression);
}

leat_status subkeys_compute(const struct subkeys *subkeys, leat_context *ctx,
                            const leat_record *record, struct subkey *subkey)
{
    leat_bytes value;
    expressions_bind(subkeys->expression, ctx, record);
    leat_status status = expressions_get(subkeys->expression, 0, &value);
    if (status == LEAT_OK && key_form_concerns(subkeys->form, value) &&
        !expressions_gave_text(subkeys->expression, 0)) {
        status = key_form_apply(ctx, subkeys->form, &value);
    }
    *subkey = (struct subkey){subkeys_tag(subkeys, 0)};
    if (status == LEAT_OK && value.data != NULL) {
        subkey->tag |= stored_hash_bytes(STORED_HASH_START, value.data, value.size);
        subkey->value = value;
    }
    return status;
}
