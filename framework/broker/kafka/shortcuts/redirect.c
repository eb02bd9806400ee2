/* SPDX-License-Identifier: Apache-2.0 */
/* The slots are those that the library's relocations name (System V ABI, "Dynamic Linking"). */
#include "broker/kafka/shortcuts/redirect.h"

#if (defined(__x86_64__) || defined(__aarch64__)) && defined(__LP64__) && !defined(LEAT_SANITIZED)

#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct request {
    uintptr_t inside; /* An address in the library identifies it. */
    const char *name;
    void (*function)(void);
    enum redirect_result result;
};

/* Returns the segment of that type, or with an address other than 0 the one that contains it. */
static const Elf64_Phdr *find_segment(const struct dl_phdr_info *object, Elf64_Word type,
                                      uintptr_t address)
{
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const Elf64_Phdr *segment = &object->dlpi_phdr[i];
        if (segment->p_type == type &&
            (address == 0 || address - object->dlpi_addr - segment->p_vaddr < segment->p_memsz)) {
            return segment;
        }
    }
    return NULL;
}

/* Returns an entry of the dynamic section, or 0. */
static uintptr_t dynamic_value(const struct dl_phdr_info *object, Elf64_Sxword tag)
{
    const Elf64_Phdr *segment = find_segment(object, PT_DYNAMIC, 0);
    const Elf64_Dyn *entry = (const Elf64_Dyn *)(object->dlpi_addr + segment->p_vaddr);
    while (entry->d_tag != tag && entry->d_tag != DT_NULL) {
        entry++;
    }
    return entry->d_tag == tag ? entry->d_un.d_val : 0;
}

/* glibc adds the library's base to these entries, and other loaders do not. */
static const void *dynamic_table(const struct dl_phdr_info *object, Elf64_Sxword tag)
{
    uintptr_t address = dynamic_value(object, tag);
    return (const void *)(address < object->dlpi_addr ? object->dlpi_addr + address : address);
}

/* The loader has made the pages of PT_GNU_RELRO read-only, except for a partial last one. */
static bool write_slot(const struct dl_phdr_info *object, uintptr_t slot, void (*function)(void))
{
    const Elf64_Phdr *loaded = find_segment(object, PT_LOAD, slot);
    if (loaded == NULL || (loaded->p_flags & PF_W) == 0) {
        return false;
    }
    size_t page_size = (size_t)sysconf(_SC_PAGESIZE);
    uintptr_t page = slot - slot % page_size;
    bool read_only = find_segment(object, PT_GNU_RELRO, page + page_size - 1) != NULL;
    if (read_only && mprotect((void *)page, page_size, PROT_READ | PROT_WRITE) != 0) {
        return false;
    }
    memcpy((void *)slot, (const void *)&function, sizeof function);
    if (read_only) {
        (void)mprotect((void *)page, page_size, PROT_READ);
    }
    return true;
}

static void write_slots(const struct dl_phdr_info *object, Elf64_Sxword table, Elf64_Sxword size,
                        struct request *request)
{
    const Elf64_Sym *symbols = dynamic_table(object, DT_SYMTAB);
    const char *names = dynamic_table(object, DT_STRTAB);
    const Elf64_Rela *relocations = dynamic_table(object, table);
    size_t count = dynamic_value(object, size) / sizeof *relocations;
    for (size_t i = 0; i < count && request->result != REDIRECT_REFUSED; i++) {
        const Elf64_Sym *symbol = &symbols[ELF64_R_SYM(relocations[i].r_info)];
        if (symbol->st_name != 0 && strcmp(names + symbol->st_name, request->name) == 0) {
            bool written =
                relocations[i].r_addend == 0 &&
                write_slot(object, object->dlpi_addr + relocations[i].r_offset, request->function);
            request->result = written ? REDIRECT_DONE : REDIRECT_REFUSED;
        }
    }
}

/* The program itself is the object without a name. */
static int visit(struct dl_phdr_info *object, size_t size, void *opaque)
{
    (void)size;
    struct request *request = opaque;
    if (*object->dlpi_name == 0 || find_segment(object, PT_LOAD, request->inside) == NULL) {
        return 0;
    }
    request->result = REDIRECT_UNUSED;
    write_slots(object, DT_RELA, DT_RELASZ, request);
    write_slots(object, DT_JMPREL, DT_PLTRELSZ, request);
    return 1;
}

enum redirect_result redirect(enum library library, const char *name, void (*function)(void))
{
    struct request request = {(uintptr_t)library_address(library), name, function,
                              REDIRECT_REFUSED};
    (void)dl_iterate_phdr(visit, &request);
    return request.result;
}

#else

enum redirect_result redirect(enum library library, const char *name, void (*function)(void))
{
    (void)library, (void)name, (void)function;
    return REDIRECT_REFUSED;
}

#endif
