/* A front that spills writes to a file while the store is unreachable, without assertions or logs. After a restart, it moves
 * them to `replay`, which it renames to `sending` and sends slowly.
 *
 * The bug: the store is unreachable (1), the front crashes (2), the store returns (3) and is unreachable again (4), and the front
 * crashes again (5). Recovery assumes that `spill` is written only once `sending` has been sent. */
#include "common.h"

static Values spill, replay, sending;

static void discard(const char *path, Values *values) {
    *values = (Values){ 0 };
    unlink(path);
    sync_directory();
}

/* Sends up to `limit` writes, and removes the file after the last one. */
static void send_some(const char *path, Values *values, int limit) {
    for (int key = 0; key < KEYS && limit > 0; key++) {
        if (!values->of[key]) continue;
        if (!call(2, &(Message){ WRITE, .key = key, .value = values->of[key] }, 150)) return;
        values->of[key] = 0, limit--;
    }
    if (is_empty(*values)) discard(path, values);
}

static void drain(void) {
    if (!is_empty(spill)) {
        send_some("spill", &spill, KEYS);
    } else if (!is_empty(sending)) {
        send_some("sending", &sending, 1);
    } else if (call(2, &(Message){ READ }, 150)) {
        rename("replay", "sending");
        sync_directory();
        sending = replay, replay = (Values){ 0 };
    }
}

static void serve(Message request) {
    if (request.kind == WRITE) {
        if (!call(2, &request, 150)) save("spill", spill = with_write(spill, request));
    } else if (call(2, &request, 150)) {
        long key = request.key;
        request.value = max(max(request.value, spill.of[key]), max(replay.of[key], sending.of[key]));
    } else {
        return;
    }
    reply(request);
}

int main(int argc, char **argv) {
    start();
    if (argc > 1 && !strcmp(argv[1], "store")) run_store();
    load("replay", &replay), load("sending", &sending);
    if (load("spill", &spill) >= 0) {
        if (has_bug && !is_empty(sending)) discard("sending", &sending);
        merge(&replay, spill);
        save("replay", replay);
        discard("spill", &spill);
    }
    for (long tick = 0;;) {
        Message request;
        int is_idle = is_empty(spill) && is_empty(replay) && is_empty(sending);
        if (receive(&request, is_idle ? FOREVER : tick)) serve(request);
        if (!is_idle && now() >= tick) drain(), tick = now() + 600;
    }
}
