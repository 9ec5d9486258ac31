// An echo node with a pool of threads. Its argument selects a behaviour:
//   race   counts the requests without a lock
//   loop   answers every `ping` with another
//   chain  does that too, but only 100 times for each request
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *mode = "";
static pthread_mutex_t counter_lock = PTHREAD_MUTEX_INITIALIZER;
static volatile long requests;

static void handle(const char *line) {
    char src[16], dest[16];
    int body;
    sscanf(line, "{\"id\":%*d,\"src\":\"%15[^\"]\",\"dest\":\"%15[^\"]\",\"body\":{%n", src, dest, &body);
    const char *ping = "{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"type\":\"ping\",\"hops\":%d}}\n";
    const char *field = strstr(line, "\"hops\":");
    if (field) {
        int hops = atoi(field + 7);
        if (hops < 100 || !strcmp(mode, "loop")) printf(ping, dest, src, hops + 1);
        return;
    }
    const char *type = strstr(line, "\"init\"") ? "init_ok" : "echo_ok";
    const char *echo = strstr(line, "\"echo\":");
    int length = echo ? strcspn(echo + 8, "\"") : 0;
    printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"type\":\"%s\",\"in_reply_to\":%d%s%.*s%s}}\n", dest, src, type,
           atoi(strstr(line, "\"msg_id\":") + 9), echo ? ",\"echo\":\"" : "", length, echo ? echo + 8 : "", echo ? "\"" : "");
    if (!echo) return;
    if (!strcmp(mode, "loop") || !strcmp(mode, "chain")) printf(ping, dest, strcmp(dest, "n0") ? "n0" : "n1", 0);
    int is_locked = strcmp(mode, "race");
    if (is_locked) pthread_mutex_lock(&counter_lock);
    requests++;
    if (is_locked) pthread_mutex_unlock(&counter_lock);
}

static void *work(void *unused) {
    char line[1024];
    while (fgets(line, sizeof line, stdin)) handle(line);
    return unused;
}

int main(int argc, char **argv) {
    if (argc > 1) mode = argv[1];
    setvbuf(stdout, NULL, _IOLBF, 0);
    pthread_t thread;
    pthread_create(&thread, NULL, work, NULL);
    work(NULL);
}
