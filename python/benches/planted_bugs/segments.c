/* A store that starts a new segment when the clock jumps, with logs. The file `current` has the segment's number.
 *
 * The bug: after a slow sync (1), the server saves on syncs. If the clock jumps (2), `current` is then not durable, and a power
 * loss (3) brings back the previous segment. */
#include "common.h"

static const char *segment(Values current) {
    static char name[32];
    sprintf(name, "segment.%ld", current.of[0]);
    return name;
}

int main(void) {
    Values values = { 0 }, current = { 0 };
    long slow_until = 0;
    start();
    if (load("current", &current) < 0) save("current", current);
    load(segment(current), &values);
    fprintf(stderr, "opened %s\n", segment(current));
    for (Message request;;) {
        long idle_since = now();
        receive(&request, FOREVER);
        if (now() - idle_since > 1000) fprintf(stderr, "no request for %ld ms\n", now() - idle_since);
        if (has_clock_jumped()) {
            int is_slow = now() < slow_until;
            current.of[0]++;
            save(segment(current), values);
            write_at("current", current, 0, !(has_bug && is_slow));
            fprintf(stderr, "clock jumped, started %s%s\n", segment(current), is_slow ? " on a slow disk" : "");
        }
        if (request.kind == WRITE) {
            long began = now();
            save(segment(current), values = with_write(values, request));
            if (now() - began > 150) {
                if (now() > slow_until) fprintf(stderr, "sync took %ld ms, the disk is slow\n", now() - began);
                slow_until = now() + 2000;
            }
        }
        request.value = values.of[request.key];
        reply(request);
    }
}
