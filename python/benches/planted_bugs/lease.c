/* A read cache with a lease, with logs. The owner invalidates an entry before a write, or waits for the lease to expire.
 *
 * The bug: the cache cannot reach the owner (1), is paused (2), and its clock jumps (3). It then takes the old values that it
 * set aside after the pause to be fresh. */
#include "common.h"

static void run_owner(void) {
    Values values = { 0 };
    long epoch = boot, lease_end = now() + 1000;
    fprintf(stderr, "recovered %ld bytes\n", load("values", &values));
    for (Message request; receive(&request, FOREVER); reply(request)) {
        if (request.kind == READ) {
            lease_end = now() + 1000;
            request.value = values.of[request.key];
            request.epoch = epoch;
            continue;
        }
        if (now() > lease_end || !call(2, &(Message){ OTHER, .key = request.key }, 150)) {
            long left = max(lease_end - now(), 0);
            if (left) fprintf(stderr, "cache did not answer, waiting %ld ms for its lease\n", left);
            usleep(left * 1000);
            epoch++;
        }
        long began = now();
        save("values", values = with_write(values, request));
        if (now() - began > 100) fprintf(stderr, "slow sync: %ld ms\n", now() - began);
    }
}

static void run_cache(void) {
    Values entries = { 0 }, last_seen = { 0 }, set_aside = { 0 };
    long epoch = 0, lease_end = 0, degraded_until = 0;
    for (;;) {
        Message request;
        long deadline = now() < degraded_until ? now() + 300 : FOREVER;
        int has_request = receive(&request, deadline);
        if (now() > deadline + 200) {
            fprintf(stderr, "stalled for %ld ms while degraded, setting entries aside\n", now() - deadline);
            set_aside = last_seen;
            degraded_until = now() + 4000;
        } else if (deadline == FOREVER) {
            set_aside = (Values){ 0 };
        }
        if (has_clock_jumped()) {
            fprintf(stderr, "clock jumped, renewing the timestamps of entries\n");
            if (has_bug && !is_empty(set_aside)) entries = set_aside, lease_end = now() + 4000;
        }
        if (!has_request) continue;
        long asked = now();
        if (request.kind == OTHER) {
            entries.of[request.key] = 0;
        } else if (asked < lease_end && entries.of[request.key]) {
            request.value = entries.of[request.key];
        } else if (call(1, &request, 150)) {
            if (request.epoch != epoch) entries = (Values){ 0 };
            entries.of[request.key] = last_seen.of[request.key] = request.value;
            /* The margin allows for the drift of both clocks. */
            epoch = request.epoch, lease_end = asked + 800;
        } else {
            if (asked > degraded_until) fprintf(stderr, "owner unreachable, entering degraded mode\n");
            degraded_until = now() + 4000;
            continue;
        }
        reply(request);
    }
}

int main(int argc, char **argv) {
    start();
    fprintf(stderr, "listening on port 7000\n");
    if (argc > 1 && !strcmp(argv[1], "cache")) run_cache();
    run_owner();
}
