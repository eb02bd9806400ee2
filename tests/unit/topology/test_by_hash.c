/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/by_hash.h"

#include <criterion/criterion.h>

/* The release 0.2.0 computed these values. Applications have stored them, so none may change. */
static struct {
    const char *items[2];
    uint32_t hash;
    bool reads_key;
} cases[] = {
    {{"customer"}, 0x4701edbe, false},
    {{"  customer\t\r\n\f"}, 0x4701edbe, false},
    {{"/* who */ customer -- pays"}, 0x4701edbe, false},
    {{"Customer"}, 0x59863777, false},
    {{"a", "b"}, 0x093a22f0, false},
    {{"a, b"}, 0x83b14bde, false},
    {{"ab"}, 0x929a21df, false},
    {{"a b"}, 0xfd845927, false},
    {{"key"}, 0xe7ddca7e, true},
    {{"KEY.id"}, 0xf92c9241, true},
    {{"record.Key"}, 0xf8098322, true},
    {{"'key'"}, 0x8940c761, false},
    {{"value.\"key\""}, 0xced3f769, false},
    {{"keys || monkey"}, 0x5421054c, false},
    {{"a -- key\n"}, 0xf171e8c5, false},
    {{"'all'"}, 0x80bf31f6, false},
    {{"'it''s'"}, 0x25426a16, false},
    {{"'it' 's'"}, 0x25426a16, false},
    {{"''"}, 0x0183daf7, false},
    {{"''''"}, 0xca71971e, false},
    {{"value.\"a\"\"b c\""}, 0xd2ae818e, false},
    {{"`a``b`"}, 0xc75d5983, false},
    {{"[a b]"}, 0xb10ab381, false},
    {{"items[0].sku"}, 0x5456e655, false},
    {{"[a]]"}, 0x1b23ab40, false},
    {{"'a -- b /* c */'"}, 0x672e79e6, false},
    {{"'a\\' || b"}, 0xba8b92b5, false},
    {{"value->>'$.a'"}, 0xbae114f4, false},
    {{"value - > > '$.a'"}, 0xbae114f4, false},
    {{"a||b"}, 0xe6670163, false},
    {{"a<=b AND a<>c AND a!=d AND a==e"}, 0x54f2791e, false},
    {{"a<<1>>2"}, 0x182da5d5, false},
    {{"a<=>b::c:=d=>e@>f#>g"}, 0x3bf0fc31, false},
    {{"1.5e+3"}, 0x4ee587a3, false},
    {{"1 . 5e + 3"}, 0x4ee587a3, false},
    {{".5"}, 0x64f3af66, false},
    {{"0x1F"}, 0x93cb344e, false},
    {{"1_000"}, 0x7322e579, false},
    {{"x'00ff'"}, 0x711560d7, false},
    {{"E'a'"}, 0x1c47f535, false},
    {{"$.a"}, 0xaee9ba96, false},
    {{"$a$b"}, 0xa3ff4391, false},
    {{"a$"}, 0x844e5711, false},
    {{":name ?1 @v #t"}, 0xf4099625, false},
    {{"größe"}, 0x0b80dc51, false},
    {{"a\u00a0b"}, 0xe4856c27, false},
    {{"a\vb"}, 0x306ff0cd, false},
    {{"a--b\n+c"}, 0x8e86d7e4, false},
    {{"a- -b"}, 0xe8eab4a6, false},
    {{"a/**/b"}, 0xfd845927, false},
    {{"a/*/b*/c"}, 0x58c5cb59, false},
    {{"a /* /* */ b */"}, 0xad48783a, false},
    {{"a /* open"}, 0xf171e8c5, false},
    {{"'open"}, 0x52b48f93, false},
    {{"'a''"}, 0x1c7aedcf, false},
    {{"\"open"}, 0x9f57668a, false},
    {{"[open"}, 0x62cec970, false},
    {{""}, 0x3f83125f, false},
};

Test(by_hash, is_what_releases_stored)
{
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct value by = {.items = cases[i].items,
                                 .item_count = cases[i].items[1] == NULL ? 1 : 2};
        bool reads_key = !cases[i].reads_key;
        cr_expect_eq(by_hash(&by, &reads_key), cases[i].hash, "%s", by.items[0]);
        cr_expect_eq(reads_key, cases[i].reads_key, "%s", by.items[0]);
    }
}
