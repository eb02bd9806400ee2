/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/collisions.h"

#include "base/bytes.h"
#include "base/try.h"

#include <dlfcn.h>
#include <link.h>
#include <string.h>

enum { NAMES_SHOWN = 5 };

struct search {
    void *handle;
    const struct link_map *map;
    const char *names[NAMES_SHOWN];
    size_t count;
    bool has_more, in_library; /* `in_library`: a shared library of the plugin defines a name. */
    struct buffer *list;
};

/* Returns the value of an entry of the dynamic section, or 0. */
static uintptr_t dynamic_value(const struct link_map *map, int64_t tag)
{
    const Elf64_Dyn *entry = map->l_ld;
    while (entry->d_tag != DT_NULL && entry->d_tag != tag) {
        entry++;
    }
    return entry->d_tag == tag ? entry->d_un.d_val : 0;
}

/* The loader has added the base address to the entry, unless the section is read-only. */
static const void *dynamic_table(const struct link_map *map, int64_t tag)
{
    uintptr_t address = dynamic_value(map, tag);
    return (const void *)(address != 0 && address < map->l_addr ? address + map->l_addr : address);
}

static void note_name(struct search *search, const char *name, const void *used)
{
    for (size_t i = 0; i < search->count; i++) {
        if (search->names[i] == name) {
            return;
        }
    }
    if (search->count == NAMES_SHOWN) {
        search->has_more = true;
        return;
    }
    Dl_info other;
    const char *file = dladdr(used, &other) != 0 ? other.dli_fname : "the program";
    const char *slash = strrchr(file, '/');
    buffer_format(search->list, "%s\"%.60s\" of %.40s", search->count > 0 ? ", " : "", name,
                  slash == NULL ? file : slash + 1);
    search->names[search->count++] = name;
}

/* Weak symbols, such as inline functions of C++, are meant to be shared. An import with a version
   is from a system library, whose functions an allocator or a sanitizer replaces on purpose. */
static void check_symbol(struct search *search, size_t index)
{
    const Elf64_Sym *symbol = (const Elf64_Sym *)dynamic_table(search->map, DT_SYMTAB) + index;
    const Elf64_Half *versions = dynamic_table(search->map, DT_VERSYM);
    const char *name = (const char *)dynamic_table(search->map, DT_STRTAB) + symbol->st_name;
    bool is_import = symbol->st_shndx == SHN_UNDEF;
    if (ELF64_ST_BIND(symbol->st_info) != STB_GLOBAL ||
        ELF64_ST_VISIBILITY(symbol->st_other) != STV_DEFAULT || strncmp(name, "__", 2) == 0 ||
        (is_import && versions != NULL && versions[index] > VER_NDX_GLOBAL)) {
        return;
    }
    const void *used = dlsym(RTLD_DEFAULT, name);
    const void *own = used == NULL ? NULL : dlsym(search->handle, name);
    if (own != NULL && own != used) {
        search->in_library |= is_import;
        note_name(search, name, used);
    }
}

/* Only a symbol with a relocation is left to the loader. */
static void check_relocations(struct search *search, int64_t table_tag, int64_t size_tag)
{
    const Elf64_Rela *relocations = dynamic_table(search->map, table_tag);
    size_t count = dynamic_value(search->map, size_tag) / sizeof *relocations;
    for (size_t i = 0; relocations != NULL && i < count; i++) {
        if (ELF64_R_SYM(relocations[i].r_info) != STN_UNDEF) {
            check_symbol(search, ELF64_R_SYM(relocations[i].r_info));
        }
    }
}

char *collisions_describe(const struct plugin *plugin)
{
    struct link_map *map = NULL;
    if (plugin->handle == NULL || plugin_is_shipped(plugin) ||
        dlinfo(plugin->handle, RTLD_DI_LINKMAP, (void *)&map) != 0) {
        return NULL;
    }
    AUTO(buffer_finish) struct buffer list = {0};
    struct search search = {.handle = plugin->handle, .map = map, .list = &list};
    check_relocations(&search, DT_RELA, DT_RELASZ);
    check_relocations(&search, DT_JMPREL, DT_PLTRELSZ);
    if (search.count == 0) {
        return NULL;
    }
    return memory_format("the plugin %s uses %s%s in place of its own; %sadd -Wl,-Bsymbolic to the "
                         "line that links the plugin",
                         plugin->file, buffer_text(&list), search.has_more ? " and more" : "",
                         search.in_library ? "link its library statically, and " : "");
}
