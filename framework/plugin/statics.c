/* SPDX-License-Identifier: Apache-2.0 */
/* The variables come from the symbol table of the file. Without one, each writable section counts
 * as one variable. */
#include "plugin/statics.h"

#include "base/bytes.h"
#include "base/try.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <string.h>
#include <unistd.h>

enum { TABLE_SIZE_LIMIT = 256 << 20 };

struct variable {
    char *name;
    const volatile unsigned char *data;
    size_t size;
    uint64_t hash;
};

struct statics {
    struct variable *variables;
    size_t count;
};

struct elf_file {
    int descriptor;
    const Elf64_Shdr *sections;
    size_t section_count;
    uintptr_t base;        /* The plugin is loaded at this address. */
    uintptr_t thread_base; /* Its thread-local variables begin here. It is 0 without any. */
};

/* The ELF ABI defines this function of the loader. It allocates the thread's block if needed. */
typedef void *tls_get_address(const size_t module_and_offset[2]);

static uintptr_t find_thread_base(void *handle)
{
    size_t index[2] = {0, 0};
    void *symbol = dlsym(RTLD_DEFAULT, "__tls_get_addr");
    if (symbol == NULL || dlinfo(handle, RTLD_DI_TLS_MODID, &index[0]) != 0 || index[0] == 0) {
        return 0;
    }
    tls_get_address *get_address = NULL;
    memcpy((void *)&get_address, (const void *)&symbol, sizeof get_address);
    return (uintptr_t)get_address(index);
}

/* Returns that part of the file with a zero byte after it, or NULL. Free it. */
static void *read_part(int descriptor, uint64_t offset, uint64_t size)
{
    void *part = size <= TABLE_SIZE_LIMIT ? memory_allocate(size + 1) : NULL;
    if (part != NULL && pread(descriptor, part, size, (off_t)offset) != (ssize_t)size) {
        free(part);
        return NULL;
    }
    return part;
}

static bool is_writable(const Elf64_Shdr *section)
{
    return (section->sh_flags & SHF_ALLOC) != 0 && (section->sh_flags & SHF_WRITE) != 0;
}

/* These belong to the compiler, to the standard libraries of C++ and Rust, or to Leat's own. */
static bool is_of_runtime(const char *name)
{
    static const char *const prefixes[] = {"__",       "_ZGV",      "_ZNSt", "_ZN3std",
                                           "_ZN4core", "_ZN5alloc", "leat_"};
    bool found = strncmp(name, "_R", 2) == 0 && strstr(name, "_3std") != NULL;
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
        found |= strncmp(name, prefixes[i], strlen(prefixes[i])) == 0;
    }
    return found;
}

static void add_variable(struct statics *statics, const char *name, uintptr_t address, size_t size)
{
    /* GCC numbers the static variables of functions, as in "count.0". */
    const char *dot = strrchr(name, '.');
    size_t length =
        dot != NULL && dot[1] >= '0' && dot[1] <= '9' ? (size_t)(dot - name) : strlen(name);
    statics->variables =
        memory_resize(statics->variables, (statics->count + 1) * sizeof *statics->variables);
    statics->variables[statics->count++] =
        (struct variable){.name = memory_format("%.*s", (int)length, name),
                          .data = (const unsigned char *)address,
                          .size = size};
}

static void add_symbols(struct statics *statics, const struct elf_file *file,
                        const Elf64_Shdr *table)
{
    const Elf64_Shdr *strings = &file->sections[table->sh_link];
    AUTO_FREE Elf64_Sym *symbols = read_part(file->descriptor, table->sh_offset, table->sh_size);
    AUTO_FREE char *names = read_part(file->descriptor, strings->sh_offset, strings->sh_size);
    size_t count = symbols == NULL || names == NULL ? 0 : table->sh_size / sizeof *symbols;
    for (size_t i = 0; i < count; i++) {
        const Elf64_Sym *symbol = &symbols[i];
        uintptr_t base = ELF64_ST_TYPE(symbol->st_info) == STT_TLS ? file->thread_base : file->base;
        if (base != 0 && symbol->st_size > 0 && symbol->st_shndx < file->section_count &&
            is_writable(&file->sections[symbol->st_shndx]) && symbol->st_name < strings->sh_size &&
            !is_of_runtime(names + symbol->st_name)) {
            add_variable(statics, names + symbol->st_name, base + symbol->st_value,
                         symbol->st_size);
        }
    }
}

static void add_variables(struct statics *statics, const struct elf_file *file)
{
    for (size_t i = 0; i < file->section_count; i++) {
        const Elf64_Shdr *section = &file->sections[i];
        if (section->sh_type == SHT_SYMTAB && section->sh_link < file->section_count) {
            add_symbols(statics, file, section);
            return;
        }
    }
    for (size_t i = 0; i < file->section_count; i++) {
        const Elf64_Shdr *section = &file->sections[i];
        if (is_writable(section) && (section->sh_flags & SHF_TLS) == 0) {
            add_variable(statics, "", file->base + section->sh_addr, section->sh_size);
        }
    }
}

struct statics *statics_create(const struct plugin *plugin)
{
    struct link_map *map = NULL;
    if (plugin->handle == NULL || dlinfo(plugin->handle, RTLD_DI_LINKMAP, (void *)&map) != 0) {
        return NULL;
    }
    int descriptor = open(plugin->file, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return NULL;
    }
    AUTO_FREE Elf64_Ehdr *head = read_part(descriptor, 0, sizeof *head);
    AUTO_FREE Elf64_Shdr *sections =
        head == NULL ? NULL
                     : read_part(descriptor, head->e_shoff, head->e_shnum * sizeof *sections);
    struct statics *statics = NULL;
    if (sections != NULL) {
        statics = memory_allocate(sizeof *statics);
        add_variables(statics, &(struct elf_file){descriptor, sections, head->e_shnum, map->l_addr,
                                                  find_thread_base(plugin->handle)});
    }
    (void)close(descriptor);
    return statics;
}

void statics_destroy(struct statics *statics)
{
    if (statics == NULL) {
        return;
    }
    for (size_t i = 0; i < statics->count; i++) {
        free(statics->variables[i].name);
    }
    free(statics->variables);
    free(statics);
}

/* This is FNV-1a. It calls nothing, since a variable's size may include a sanitizer's red zone. */
__attribute__((no_sanitize("address", "thread"))) static uint64_t
hash_of(const struct variable *variable)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < variable->size; i++) {
        hash = (hash ^ variable->data[i]) * UINT64_C(0x100000001b3);
    }
    return hash;
}

void statics_remember(struct statics *statics)
{
    for (size_t i = 0; i < statics->count; i++) {
        statics->variables[i].hash = hash_of(&statics->variables[i]);
    }
}

const char *statics_find_changed(const struct statics *statics)
{
    for (size_t i = 0; i < statics->count; i++) {
        if (statics->variables[i].hash != hash_of(&statics->variables[i])) {
            return statics->variables[i].name;
        }
    }
    return NULL;
}
