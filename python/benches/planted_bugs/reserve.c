/* A log that falls back to a preallocated file when the disk is full, without assertions or logs.
 *
 * The bug: the disk fills up (1), and the server crashes (2), after which it rebuilds the log. A slow sync postpones the
 * rebuild (3). After another crash (4), recovery takes the marker of that to mean that the reserve has been emptied. */
#include "common.h"

#define PAGE 4096

int main(void) {
    Values values = { 0 }, reserve = { 0 }, unused = { 0 };
    start();
    sync_directory();
    long pages = (load("log", &values) + PAGE - 1) / PAGE, reserve_until = 0;
    int is_postponed = load("postponed", &unused) >= 0;
    load("log.old", &values);
    while (load("reserve", &reserve) <= 0 && !save("reserve", reserve)) usleep(100000);
    if (!(has_bug && is_postponed)) merge(&values, reserve);
    int is_rebuilding = !is_empty(reserve);
    if (is_rebuilding) {
        if (pages > 0) rename("log", "log.old"), sync_directory();
        pages = 0, reserve_until = now() + 3000;
    }
    for (Message request; receive(&request, FOREVER); reply(request)) {
        if (request.kind == READ) {
            request.value = values.of[request.key];
            continue;
        }
        long began = now();
        values = with_write(values, request);
        if (began >= reserve_until && write_at("log", values, pages * PAGE, 1)) {
            pages++;
            if (is_rebuilding) unlink("postponed"), unlink("log.old"), sync_directory();
            if (!is_empty(reserve)) save("reserve", reserve = (Values){ 0 });
            is_rebuilding = 0;
            continue;
        }
        save("reserve", reserve = values);
        if (began >= reserve_until) reserve_until = began + 1000;
        if (is_rebuilding && now() - began > 100) save("postponed", unused), reserve_until = now() + 3000;
    }
}
