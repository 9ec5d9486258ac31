// Threads that race or spin without making system calls. The first argument names a case.
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { THREADS = 3, ROUNDS = 40 };

static const char *name;
static int counter;
static atomic_int state;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_spinlock_t spin_lock;

static int is(const char *other) { return !strcmp(name, other); }

// This is too short for a jump to replace it.
__attribute__((noipa)) static int successor(int value) { return value + 1; }

static void *increment(void *unused) {
    for (int i = 0; i < ROUNDS; i++) {
        usleep(5000);
        if (is("mutex")) pthread_mutex_lock(&mutex);
        if (is("spin-lock")) pthread_spin_lock(&spin_lock);
        counter = successor(counter);
        if (is("spin-lock")) pthread_spin_unlock(&spin_lock);
        if (is("mutex")) pthread_mutex_unlock(&mutex);
    }
    return unused;
}

static void race(void) {
    pthread_t threads[THREADS];
    pthread_spin_init(&spin_lock, 0);
    for (int i = 0; i < THREADS; i++) pthread_create(&threads[i], NULL, increment, NULL);
    for (int i = 0; i < THREADS; i++) pthread_join(threads[i], NULL);
    if (counter != THREADS * ROUNDS) fputs("anachron: assertion failed: no update is lost\n", stderr);
}

__attribute__((noipa)) static void await_state(int wanted) {
    while (state != wanted) continue;
}

static void *respond(void *unused) {
    if (is("handshake")) await_state(1);
    else usleep(10000);
    state = is("forever") ? 3 : 2;
    return unused;
}

static void spin(void) {
    for (int i = 0; i < 3; i++) {
        pthread_t thread;
        state = 0;
        pthread_create(&thread, NULL, respond, NULL);
        state = 1;
        if (is("counting"))
            for (volatile long count = 0; state != 2; count++) continue;
        if (is("backoff"))
            for (volatile long count = 0; state != 2 && count >= 0; count++) __builtin_ia32_pause();
        await_state(2);
        pthread_join(thread, NULL);
    }
}

// Loops that end, although the registers or the branches of most iterations are the same.
static void count_in_memory(void) {
    static long left = 50000000;
    __asm__ volatile("1: decq %0; jnz 1b" : "+m"(left));
    for (int outer = 0; outer < 2000000; outer++)
        for (volatile int inner = 0; inner < 9; inner++) continue;
}

static volatile long heartbeats;

static void *beat(void *unused) {
    while (state == 0) heartbeats++;
    return unused;
}

static void watch_heartbeats(void) {
    pthread_t thread;
    pthread_create(&thread, NULL, beat, NULL);
    for (int i = 0; i < 4; i++) {
        long before = heartbeats;
        usleep(50000);
        if (heartbeats == before) fputs("anachron: assertion failed: the worker is alive\n", stderr);
    }
    state = 1;
    pthread_join(thread, NULL);
}

static void stop(int signal) { state = signal; }

int main(int count, char **arguments) {
    name = arguments[count - 1];
    if (is("unlocked") || is("mutex") || is("spin-lock")) race();
    else if (is("finite")) count_in_memory();
    else if (is("heartbeats")) watch_heartbeats();
    else if (is("stoppable")) signal(SIGTERM, stop), await_state(SIGTERM);
    else spin();
    fputs("finished\n", stderr);
}
