/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   program the tree by Thompson's construction. It reads a match from its end.
 *   thread  an instruction at which a partial match goes on
 *   state   a set of threads, with the kind of byte that lies behind them. In each state, a new
 *           match may also begin.
 *   class   a set of bytes that the pattern does not tell apart. The last class is the text's end.
 *   round   a part of one search. States are kept from search to search, but a round counts the
 *           steps for each move that it uses as if it had made that move itself. So the count does
 *           not depend on earlier texts. A round ends when its states fill the cache.
 *
 * The automaton has read the text that a lookahead looks at. So it runs the threads of all
 * lookaheads along with the others, and knows at each position which of them match there.
 */
#include "record/regex/automaton.h"

#include <stdlib.h>
#include <string.h>

enum {
    INSTRUCTIONS_PER_NODE = 3, /* No copy of a node takes more. */
    INSTRUCTION_LIMIT = 1 << 28,
    CACHE_SIZE = 4 << 20,
    BUCKET_COUNT_AT_FIRST = 16,
    STEPS_PER_MOVE = 16, /* Each instruction that a new move visits adds STEPS_PER_VISIT. */
    STEPS_PER_VISIT = 3,
    SKIPPED_THREADS_PER_VISIT = 8,
    BYTES_PER_STEP = 2
};

enum regex_operation {
    OPERATION_ACCEPT,
    OPERATION_SET,    /* It takes a byte of the set of the node `argument`. */
    OPERATION_ANCHOR, /* The anchor `argument` must hold. */
    OPERATION_SPLIT   /* It goes on at both `next` and `other`. */
};

struct regex_instruction {
    enum regex_operation operation;
    int32_t argument, next, other;
};

struct regex_program {
    const struct regex_tree *tree;
    struct regex_instruction *instructions;
    int32_t count, entry;
    /* Each lookahead has the instructions before its `end`, and those of the root come last. */
    struct {
        int32_t entry, end;
    } lookaheads[REGEX_LOOKAHEAD_LIMIT];
};

/* What lies on one side of a position in the text. */
enum regex_side { SIDE_EDGE, SIDE_WORD, SIDE_OTHER, SIDE_BREAK };

static enum regex_side regex_side_of(unsigned byte)
{
    return byte == '\n' ? SIDE_BREAK : regex_is_word(byte) ? SIDE_WORD : SIDE_OTHER;
}

struct move {
    struct state *target; /* It is NULL until the move is made. */
    uint32_t round;       /* This is the last round that has used the move. */
    uint32_t steps : 31;
    uint32_t accepts : 1; /* A match ends before the byte of this move. */
};

struct state {
    struct state *next_in_bucket;
    int32_t *threads; /* They follow the moves. */
    uint64_t matched; /* These lookaheads match before the byte that has led here. */
    int32_t thread_count;
    uint32_t hash, round;
    enum regex_side behind;
    struct move moves[];
};

struct regex_automaton {
    struct regex_program program;
    uint8_t class_of[256];
    uint8_t byte_of[256]; /* This holds one byte of each class. */
    int class_count;

    struct state **buckets;
    size_t bucket_count, state_count, cache_size;

    struct pattern_steps *steps;
    uint32_t round;
    size_t round_size;
    enum regex_outcome failure;

    /* These have room for each instruction, and serve while a move is made. */
    int32_t *stack, *threads;
    uint64_t *visited, *taken, stamp;
    int32_t thread_count, visit_count;
};

/* ---- The program ---- */

static int32_t add(struct regex_program *program, struct regex_instruction instruction)
{
    program->instructions[program->count] = instruction;
    return program->count++;
}

static int32_t add_split(struct regex_program *program, int32_t next, int32_t other)
{
    return add(program, (struct regex_instruction){OPERATION_SPLIT, 0, next, other});
}

/* Each function takes the instruction that follows its node, and returns the node's first one.
   PCRE2 has limited the depth of the tree. */
/* NOLINTBEGIN(misc-no-recursion) */
static int32_t translate(struct regex_program *program, int32_t index, int32_t next);

static int32_t translate_repeat(struct regex_program *program, const struct regex_node *node,
                                int32_t next)
{
    int32_t entry = next;
    if (node->most == REGEX_UNBOUNDED) {
        entry = add_split(program, 0, next);
        program->instructions[entry].next = translate(program, node->first, entry);
    }
    for (int32_t i = node->least; i < node->most; i++) {
        entry = add_split(program, translate(program, node->first, entry), next);
    }
    for (int32_t i = 0; i < node->least; i++) {
        entry = translate(program, node->first, entry);
    }
    return entry;
}

static int32_t translate_choice(struct regex_program *program, const struct regex_node *node,
                                int32_t next)
{
    const struct regex_node *nodes = program->tree->nodes;
    int32_t entry = translate(program, node->first, next);
    for (int32_t child = nodes[node->first].next; child != 0; child = nodes[child].next) {
        entry = add_split(program, translate(program, child, next), entry);
    }
    return entry;
}

static int32_t translate(struct regex_program *program, int32_t index, int32_t next)
{
    const struct regex_node *nodes = program->tree->nodes;
    const struct regex_node *node = &nodes[index];
    int32_t number = node->number;
    switch (node->kind) {
    case REGEX_SET:
        return add(program, (struct regex_instruction){OPERATION_SET, index, next, 0});
    case REGEX_ANCHOR:
        number ^= number < ANCHOR_BOUNDARY;
        return add(program, (struct regex_instruction){OPERATION_ANCHOR, number, next, 0});
    case REGEX_CHOICE:
        return translate_choice(program, node, next);
    case REGEX_REPEAT:
        return translate_repeat(program, node, next);
    case REGEX_SEQUENCE:
        break;
    }
    for (int32_t child = node->first; child != 0; child = nodes[child].next) {
        next = translate(program, child, next);
    }
    return next;
}
/* NOLINTEND(misc-no-recursion) */

static bool init_program(struct regex_program *program, const struct regex_tree *tree)
{
    double most = 1 + INSTRUCTIONS_PER_NODE * regex_tree_size(tree);
    *program = (struct regex_program){.tree = tree};
    if (most < INSTRUCTION_LIMIT) {
        program->instructions = malloc((size_t)most * sizeof *program->instructions);
    }
    if (program->instructions == NULL) {
        return false;
    }
    const struct regex_instruction accept = {OPERATION_ACCEPT, 0, 0, 0};
    for (int32_t i = 0; i < tree->lookahead_count; i++) {
        program->lookaheads[i].entry =
            translate(program, tree->lookaheads[i], add(program, accept));
        program->lookaheads[i].end = program->count;
    }
    program->entry = translate(program, tree->root, add(program, accept));
    return true;
}

/* ---- Moves ---- */

/* An instruction is visited once for each stamp. */
static void push(struct regex_automaton *automaton, int32_t *depth, int32_t instruction)
{
    if (automaton->visited[instruction] != automaton->stamp) {
        automaton->visited[instruction] = automaton->stamp;
        automaton->stack[(*depth)++] = instruction;
    }
}

static void take(struct regex_automaton *automaton, int32_t thread, uint64_t move_stamp)
{
    if (automaton->taken[thread] != move_stamp) {
        automaton->taken[thread] = move_stamp;
        automaton->threads[automaton->thread_count++] = thread;
    }
}

/* One pass over the instructions that threads reach without a byte. */
struct pass {
    enum regex_side behind, ahead;
    int byte;            /* The threads that take it are collected. It is -1 at the end. */
    uint64_t move_stamp; /* This is the same in all passes of a move. */
    uint64_t matched;    /* Each lookahead that matches here has a bit. */
    int32_t first, end;  /* Only the threads at these instructions are followed. */
};

static bool anchor_holds(int32_t anchor, const struct pass *pass)
{
    int32_t number = anchor - ANCHOR_LOOKAHEAD;
    if (number >= 0) {
        return (int32_t)(pass->matched >> number / 2 & 1) != number % 2;
    }
    if (anchor >= ANCHOR_BOUNDARY) {
        return ((pass->behind == SIDE_WORD) != (pass->ahead == SIDE_WORD)) ==
               (anchor == ANCHOR_BOUNDARY);
    }
    enum regex_side outer = anchor % 2 == 0 ? pass->behind : pass->ahead;
    return outer == SIDE_EDGE || (anchor >= ANCHOR_LINE_BEGIN && outer == SIDE_BREAK);
}

/* Returns whether a thread of the state, or a new one at `entry`, reaches the program's end. */
static bool follow(struct regex_automaton *automaton, const struct state *state, int32_t entry,
                   struct pass pass)
{
    const struct regex_program *program = &automaton->program;
    int32_t depth = 0;
    bool accepts = false;
    automaton->stamp++;
    push(automaton, &depth, entry);
    for (int32_t i = 0; i < state->thread_count; i++) {
        if (state->threads[i] >= pass.first && state->threads[i] < pass.end) {
            push(automaton, &depth, state->threads[i]);
        }
    }
    while (depth > 0) {
        const struct regex_instruction *at = &program->instructions[automaton->stack[--depth]];
        automaton->visit_count++;
        if (at->operation == OPERATION_ACCEPT) {
            accepts = true;
        } else if (at->operation == OPERATION_SET) {
            if (pass.byte >= 0 &&
                regex_set_has(&program->tree->nodes[at->argument].set, (unsigned)pass.byte)) {
                take(automaton, at->next, pass.move_stamp);
            }
        } else if (at->operation != OPERATION_ANCHOR || anchor_holds(at->argument, &pass)) {
            push(automaton, &depth, at->next);
        }
        if (at->operation == OPERATION_SPLIT) {
            push(automaton, &depth, at->other);
        }
    }
    return accepts;
}

/* Notes in the pass which lookaheads match, and leaves it with the instructions of the root. */
static void follow_lookaheads(struct regex_automaton *automaton, const struct state *state,
                              struct pass *pass)
{
    const struct regex_program *program = &automaton->program;
    for (int32_t i = 0; i < program->tree->lookahead_count; i++) {
        pass->end = program->lookaheads[i].end;
        if (follow(automaton, state, program->lookaheads[i].entry, *pass)) {
            pass->matched |= UINT64_C(1) << i;
        }
        pass->first = pass->end;
        automaton->visit_count += state->thread_count / SKIPPED_THREADS_PER_VISIT;
    }
    pass->end = program->count;
}

/* ---- The cache of states ---- */

static size_t state_size(const struct regex_automaton *automaton, int32_t thread_count)
{
    return sizeof(struct state) + (size_t)(automaton->class_count + 1) * sizeof(struct move) +
           (size_t)thread_count * sizeof(int32_t);
}

static void clear_cache(struct regex_automaton *automaton)
{
    for (size_t i = 0; i < automaton->bucket_count; i++) {
        while (automaton->buckets[i] != NULL) {
            struct state *state = automaton->buckets[i];
            automaton->buckets[i] = state->next_in_bucket;
            free(state);
        }
    }
    automaton->state_count = automaton->cache_size = automaton->round_size = 0;
    automaton->round = 1;
}

static void link_state(struct state **buckets, size_t count, struct state *state)
{
    state->next_in_bucket = buckets[state->hash % count];
    buckets[state->hash % count] = state;
}

static bool grow_buckets(struct regex_automaton *automaton)
{
    size_t count =
        automaton->bucket_count == 0 ? BUCKET_COUNT_AT_FIRST : 4 * automaton->bucket_count;
    struct state **buckets = (struct state **)calloc(count, sizeof *buckets);
    if (buckets == NULL) {
        return false;
    }
    for (size_t i = 0; i < automaton->bucket_count; i++) {
        while (automaton->buckets[i] != NULL) {
            struct state *state = automaton->buckets[i];
            automaton->buckets[i] = state->next_in_bucket;
            link_state(buckets, count, state);
        }
    }
    free((void *)automaton->buckets);
    automaton->buckets = buckets;
    automaton->bucket_count = count;
    return true;
}

/* The hash is a sum, so the threads need no order. */
static uint32_t hash_threads(const struct regex_automaton *automaton)
{
    uint64_t sum = 0;
    for (int32_t i = 0; i < automaton->thread_count; i++) {
        uint64_t mixed = (uint64_t)(automaton->threads[i] + 1) * UINT64_C(0x9e3779b97f4a7c15);
        sum += (mixed ^ mixed >> 29) * UINT64_C(0xbf58476d1ce4e5b9);
    }
    return (uint32_t)(sum >> 32);
}

static bool has_taken_threads(const struct regex_automaton *automaton, const struct state *state,
                              uint64_t move_stamp)
{
    bool same = state->thread_count == automaton->thread_count;
    for (int32_t i = 0; same && i < state->thread_count; i++) {
        same = automaton->taken[state->threads[i]] == move_stamp;
    }
    return same;
}

/* Returns the state with the threads that were taken under this stamp, or NULL if memory is
   short. */
static struct state *find_state(struct regex_automaton *automaton, enum regex_side behind,
                                uint64_t matched, uint64_t move_stamp)
{
    if (automaton->state_count >= automaton->bucket_count && !grow_buckets(automaton)) {
        return NULL;
    }
    uint32_t hash =
        hash_threads(automaton) + (uint32_t)(matched * UINT64_C(0x9e3779b97f4a7c15) >> 32);
    struct state *state = automaton->buckets[hash % automaton->bucket_count];
    for (; state != NULL; state = state->next_in_bucket) {
        if (state->hash == hash && state->behind == behind && state->matched == matched &&
            has_taken_threads(automaton, state, move_stamp)) {
            return state;
        }
    }
    size_t size = state_size(automaton, automaton->thread_count);
    state = calloc(1, size);
    if (state == NULL) {
        return NULL;
    }
    *state = (struct state){.threads = (int32_t *)&state->moves[automaton->class_count + 1],
                            .thread_count = automaton->thread_count,
                            .matched = matched,
                            .hash = hash,
                            .behind = behind};
    memcpy(state->threads, automaton->threads, (size_t)state->thread_count * sizeof(int32_t));
    link_state(automaton->buckets, automaton->bucket_count, state);
    automaton->state_count++;
    automaton->cache_size += size;
    return state;
}

/* Empties the cache but for one state, and returns that state. */
static struct state *begin_round(struct regex_automaton *automaton, const struct state *kept)
{
    uint64_t move_stamp = ++automaton->stamp;
    enum regex_side behind = kept->behind;
    automaton->thread_count = 0;
    for (int32_t i = 0; i < kept->thread_count; i++) {
        take(automaton, kept->threads[i], move_stamp);
    }
    clear_cache(automaton);
    return find_state(automaton, behind, 0, move_stamp);
}

static void make_move(struct regex_automaton *automaton, struct state *state, int class)
{
    struct move *move = &state->moves[class];
    int byte = class == automaton->class_count ? -1 : automaton->byte_of[class];
    enum regex_side ahead = byte < 0 ? SIDE_EDGE : regex_side_of((unsigned)byte);
    uint64_t move_stamp = ++automaton->stamp;
    automaton->thread_count = automaton->visit_count = 0;
    struct pass pass = {state->behind, ahead, byte, move_stamp};
    follow_lookaheads(automaton, state, &pass);
    move->accepts = follow(automaton, state, automaton->program.entry, pass);
    move->steps = (STEPS_PER_MOVE + STEPS_PER_VISIT * (uint32_t)automaton->visit_count) & INT32_MAX;
    move->target = find_state(automaton, ahead, pass.matched, move_stamp);
}

/* Prepares a move that this round has not used. Returns NULL after setting `failure`. */
__attribute__((noinline)) static const struct move *use_move(struct regex_automaton *automaton,
                                                             struct state *state, int class)
{
    automaton->failure = REGEX_NO_MEMORY;
    if (automaton->round_size > CACHE_SIZE && (state = begin_round(automaton, state)) == NULL) {
        return NULL;
    }
    struct move *move = &state->moves[class];
    if (move->target == NULL) {
        make_move(automaton, state, class);
    }
    if (move->target == NULL) {
        return NULL;
    }
    move->round = automaton->round;
    if (move->target->round != automaton->round) {
        move->target->round = automaton->round;
        automaton->round_size += state_size(automaton, move->target->thread_count);
    }
    automaton->failure = REGEX_PAST_LIMIT;
    return pattern_steps_take(automaton->steps, move->steps) ? move : NULL;
}

static inline const struct move *find_move(struct regex_automaton *automaton, struct state *state,
                                           int class)
{
    const struct move *move = &state->moves[class];
    return move->round == automaton->round ? move : use_move(automaton, state, class);
}

/* ---- Creating ---- */

/* Divides each class into the bytes that are in the set and those that are not. */
static void divide_classes(struct regex_automaton *automaton, const struct regex_set *set)
{
    uint16_t renamed[256][2] = {0};
    automaton->class_count = 0;
    for (unsigned byte = 0; byte < 256; byte++) {
        uint16_t *name = &renamed[automaton->class_of[byte]][regex_set_has(set, byte)];
        if (*name == 0) {
            automaton->byte_of[automaton->class_count] = (uint8_t)byte;
            *name = (uint16_t)++automaton->class_count;
        }
        automaton->class_of[byte] = (uint8_t)(*name - 1);
    }
}

static void find_classes(struct regex_automaton *automaton, const struct regex_tree *tree)
{
    struct regex_set words = {0};
    struct regex_set line_break = {0};
    for (unsigned byte = 0; byte < 256; byte++) {
        if (regex_is_word(byte)) {
            regex_set_add(&words, byte, byte);
        }
    }
    regex_set_add(&line_break, '\n', '\n');
    divide_classes(automaton, &words);
    divide_classes(automaton, &line_break);
    for (int32_t i = 1; i < tree->count; i++) {
        if (tree->nodes[i].kind == REGEX_SET) {
            divide_classes(automaton, &tree->nodes[i].set);
        }
    }
}

static void destroy_automaton(struct regex_automaton *automaton)
{
    if (automaton == NULL) {
        return;
    }
    clear_cache(automaton);
    free(automaton->program.instructions);
    free((void *)automaton->buckets);
    free(automaton->stack);
    free(automaton->threads);
    free(automaton->visited);
    free(automaton->taken);
    free(automaton);
}

/* Returns NULL if memory is short. */
static struct regex_automaton *create_automaton(const struct regex_tree *tree)
{
    struct regex_automaton *automaton = calloc(1, sizeof *automaton);
    if (automaton == NULL || !init_program(&automaton->program, tree)) {
        free(automaton);
        return NULL;
    }
    size_t count = (size_t)automaton->program.count;
    automaton->stack = calloc(count, sizeof *automaton->stack);
    automaton->threads = calloc(count, sizeof *automaton->threads);
    automaton->visited = calloc(count, sizeof *automaton->visited);
    automaton->taken = calloc(count, sizeof *automaton->taken);
    if (automaton->stack == NULL || automaton->threads == NULL || automaton->visited == NULL ||
        automaton->taken == NULL) {
        destroy_automaton(automaton);
        return NULL;
    }
    find_classes(automaton, tree);
    return automaton;
}

/* Returns the first state of a search, or NULL if memory is short. */
static struct state *begin_search(struct regex_automaton *automaton, struct pattern_steps *steps)
{
    if (automaton->cache_size > CACHE_SIZE || automaton->round == UINT32_MAX) {
        clear_cache(automaton);
    }
    automaton->steps = steps;
    automaton->round++;
    automaton->round_size = 0;
    automaton->thread_count = 0;
    return find_state(automaton, SIDE_EDGE, 0, 0);
}

/* ---- All starts. The bits have a row for the root, and then one for each lookahead. ---- */

static size_t word_count(size_t text_size)
{
    return text_size / 64 + 1;
}

static enum regex_outcome run_reversed(struct regex_automaton *automaton, leat_bytes text,
                                       struct pattern_steps *steps, uint64_t *bits)
{
    const unsigned char *bytes = text.data;
    struct state *state = begin_search(automaton, steps);
    if (state == NULL) {
        return REGEX_NO_MEMORY;
    }
    for (size_t at = text.size + 1; at-- > 0;) {
        int class = at == 0 ? automaton->class_count : automaton->class_of[bytes[at - 1]];
        const struct move *move = find_move(automaton, state, class);
        if (move == NULL) {
            return automaton->failure;
        }
        bits[at / 64] |= (uint64_t)move->accepts << at % 64;
        state = move->target;
        for (uint64_t rest = state->matched; rest != 0; rest &= rest - 1) {
            size_t row = 1 + (size_t)__builtin_ctzll(rest);
            bits[row * word_count(text.size) + at / 64] |= UINT64_C(1) << at % 64;
        }
    }
    return REGEX_FOUND;
}

enum regex_outcome leat_regex_starts_find(struct regex_starts *starts,
                                          const struct regex_tree *tree, leat_bytes text,
                                          struct pattern_steps *steps)
{
    size_t row_count = 1 + (size_t)tree->lookahead_count;
    if (!pattern_steps_take(steps, (int64_t)(row_count * text.size) / BYTES_PER_STEP)) {
        return REGEX_PAST_LIMIT;
    }
    if (starts->reversed == NULL) {
        starts->reversed = create_automaton(tree);
    }
    free(starts->bits);
    starts->bits = calloc(row_count * word_count(text.size), sizeof *starts->bits);
    starts->size = text.size;
    if (starts->reversed == NULL || starts->bits == NULL) {
        return REGEX_NO_MEMORY;
    }
    return run_reversed(starts->reversed, text, steps, starts->bits);
}

size_t leat_regex_starts_next(const struct regex_starts *starts, size_t at)
{
    for (; at <= starts->size; at += 64 - at % 64) {
        uint64_t rest = starts->bits[at / 64] >> at % 64;
        if (rest != 0) {
            return at + (size_t)__builtin_ctzll(rest);
        }
    }
    return SIZE_MAX;
}

bool leat_regex_starts_lookahead(const struct regex_starts *starts, size_t number, size_t at)
{
    return (starts->bits[(1 + number) * word_count(starts->size) + at / 64] >> at % 64 & 1) != 0;
}

void leat_regex_starts_finish(struct regex_starts *starts)
{
    destroy_automaton(starts->reversed);
    free(starts->bits);
    *starts = (struct regex_starts){0};
}
