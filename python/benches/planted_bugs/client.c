/* A sequential client. It writes to the first host, and reads from the host whose number is its argument. */
#include "common.h"

static int read_host;

static long nanoseconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

static int operate(int kind, int key) {
    static long writes, client;
    Message message = { .kind = kind, .key = key, .value = kind == WRITE ? ++writes : 0 };
    long called = nanoseconds();
    int ok = call(kind == WRITE ? 1 : read_host, &message, 500);
    if (kind == READ && !ok) return 0;
    printf("{\"client\":%ld,\"key\":\"%c\",\"call\":%ld,", client, 'a' + key, called);
    if (kind == WRITE) printf("\"f\":\"write\",\"arg\":%ld,", writes);
    else printf("\"f\":\"read\",\"ret\":%ld,", message.value);
    if (ok) printf("\"return\":%ld}\n", nanoseconds());
    else puts("\"return\":null}"), client++;
    return ok;
}

int main(int argc, char **argv) {
    read_host = argc > 1 ? atoi(argv[1]) : 1;
    start();
    srand(boot);
    while (!call(read_host, &(Message){ READ }, 100)) continue;
    puts("");
    fflush(stdout);
    for (long end = now() + atof(getenv("ANACHRON_DURATION")) * 1000; now() < end; usleep(rand() % 400000))
        operate(rand() % 2 ? READ : WRITE, rand() % KEYS);
    sleep(3);
    for (int key = 0, failures = 0; key <= KEYS; key++)
        while (!operate(key < KEYS ? READ : WRITE, key % KEYS))
            if (++failures > 100) return 75;
}
