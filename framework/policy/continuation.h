/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Continuation: what the threads of one process share about the options --continue-from,
 * --accept-loss and --keep-state.
 *
 * No task acts on --continue-from before all workers have checked their tasks, so a refusal finds
 * nothing changed. When all workers and sink writers have started and none has used an option, a
 * warning says so.
 *
 * Any thread may call these functions. All take NULL, which stands for a run without the options.
 */
#ifndef LEAT_POLICY_CONTINUATION_H
#define LEAT_POLICY_CONTINUATION_H

#include <stdbool.h>
#include <stdint.h>

struct continuation;

/** `choice` is the value of --continue-from or NULL, and outlives the continuation. `threads`
 *  counts the workers and the sink writers. Release it with free. */
struct continuation *continuation_create(const char *choice, bool accepts_loss, bool keeps_state,
                                         uint32_t workers, uint32_t threads);

/** Notes that this worker has no task left to check. It may be called again. */
void continuation_note_checked(struct continuation *continuation, uint32_t worker);
bool continuation_is_checked(const struct continuation *continuation);

/** Notes that --continue-from has decided something. */
void continuation_note_use(struct continuation *continuation);
bool continuation_accepts_loss(const struct continuation *continuation);
bool continuation_keeps_state(const struct continuation *continuation);
/** Logs what --accept-loss gives up, and notes that the option was needed. */
void continuation_note_loss(struct continuation *continuation, const char *loss);
/** Gives the warning of any command whose --accept-loss was not needed. */
void continuation_warn_of_no_loss(const char *component);
/** Each worker and sink writer calls this once, when it has found where it starts. */
void continuation_note_start(struct continuation *continuation);
bool continuation_has_started(const struct continuation *continuation);

#endif
