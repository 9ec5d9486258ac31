/* Hinted handoff, with assertions. The front keeps the writes that the store misses, and hands them over later.
 *
 * The bug: the store is unreachable (1) and returns (2), crashes during the handoff (3), and is unreachable again during
 * the second attempt (4). The front then resumes the first attempt, whose writes the store has lost. */
#include "common.h"

static Values hints, sent, first_attempt;
static long store_boot;

static void hand_off(void) {
    int key = 0;
    while (key < KEYS && hints.of[key] == sent.of[key]) key++;
    Message message = key < KEYS ? (Message){ OTHER, .key = key, .value = hints.of[key] } : (Message){ .kind = WRITE };
    if (!call(2, &message, 150)) {
        if (is_empty(first_attempt)) return;
        REACHED("the second attempt is interrupted");
        if (has_bug) merge(&sent, first_attempt);
    } else if (message.epoch != store_boot && !is_empty(sent)) {
        REACHED("the store restarts during a handoff");
        first_attempt = sent;
        sent = (Values){ 0 };
    } else if (key < KEYS) {
        if (is_empty(sent)) REACHED("a handoff starts");
        store_boot = message.epoch;
        sent.of[key] = hints.of[key];
    } else {
        REACHED("a handoff completes");
        save("hints", hints = sent = first_attempt = (Values){ 0 });
    }
}

static void serve(Message request) {
    if (request.kind == READ && hints.of[request.key]) {
        REACHED("a read returns a hint");
        request.value = hints.of[request.key];
    } else if (request.kind == READ) {
        if (!call(2, &request, 150)) return;
    } else if (!is_empty(hints) || !call(2, &request, 150)) {
        if (is_empty(hints)) REACHED("a write becomes a hint");
        save("hints", hints = with_write(hints, request));
    }
    reply(request);
}

int main(int argc, char **argv) {
    start();
    if (argc > 1 && !strcmp(argv[1], "store")) run_store();
    load("hints", &hints);
    if (!is_empty(hints)) REACHED("the front restarts with hints");
    for (long tick = 0;;) {
        Message request;
        if (receive(&request, is_empty(hints) ? FOREVER : tick)) serve(request);
        if (!is_empty(hints) && now() >= tick) hand_off(), tick = now() + 250;
    }
}
