/* Messages and files for servers that store a few registers.
 *
 * The client is sequential and writes increasing values, so the newest copy of a register is the greatest. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#define KEYS 6
#define FOREVER (1L << 40)

/* Reports an Antithesis `reachable` assertion. */
#define REACHED(name) \
    fputs("{\"antithesis_assert\":{\"assert_type\":\"reachability\",\"message\":\"" name \
          "\",\"hit\":true,\"must_hit\":true,\"condition\":true}}\n", stderr)

enum { READ, WRITE, OTHER };

typedef struct { long kind, id, key, value, epoch; } Message;
typedef struct { long of[KEYS]; } Values;

static int has_bug, listener, caller;
static struct sockaddr_in sender;
/* A number that differs at every start of a program. */
static long boot;

static inline long milliseconds(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static inline long now(void) { return milliseconds(CLOCK_MONOTONIC); }

static inline long max(long a, long b) { return a > b ? a : b; }

/* Returns the address of a host, counting from 1. */
static inline struct sockaddr_in address(int host) {
    return (struct sockaddr_in){ AF_INET, htons(7000), { htonl(host ? 0x0a000000 + host : INADDR_ANY) } };
}

static inline void start(void) {
    struct sockaddr_in any = address(0);
    has_bug = getenv("BUG") && strcmp(getenv("BUG"), "0");
    listener = socket(AF_INET, SOCK_DGRAM, 0);
    caller = socket(AF_INET, SOCK_DGRAM, 0);
    if (bind(listener, (struct sockaddr *)&any, sizeof any) || getrandom(&boot, 6, 0) != 6) exit(1);
}

/* Returns whether $BUG selects this one of a server's bugs. */
static inline int is_bug(const char *name) { return has_bug && !strcmp(getenv("BUG"), name); }

static inline int is_readable(int fd, long deadline) {
    return poll(&(struct pollfd){ fd, POLLIN, 0 }, 1, deadline == FOREVER ? -1 : max(deadline - now(), 0)) > 0;
}

/* Waits for a request until a deadline. */
static inline int receive(Message *request, long deadline) {
    socklen_t size = sizeof sender;
    return (deadline == FOREVER || is_readable(listener, deadline))
        && recvfrom(listener, request, sizeof *request, 0, (struct sockaddr *)&sender, &size) > 0;
}

static inline void reply(Message response) {
    sendto(listener, &response, sizeof response, 0, (struct sockaddr *)&sender, sizeof sender);
}

/* Sends a request, and replaces it with the response. Returns 0 after a timeout. */
static inline int call(int host, Message *message, long timeout) {
    static long calls;
    struct sockaddr_in to = address(host);
    Message request = *message, response;
    request.id = boot + ++calls;
    sendto(caller, &request, sizeof request, 0, (struct sockaddr *)&to, sizeof to);
    for (long deadline = now() + timeout; is_readable(caller, deadline);)
        if (recv(caller, &response, sizeof response, 0) > 0 && response.id == request.id) {
            response.id = message->id;
            *message = response;
            return 1;
        }
    return 0;
}

static inline void merge(Values *values, Values other) {
    for (int key = 0; key < KEYS; key++) values->of[key] = max(values->of[key], other.of[key]);
}

static inline Values with_write(Values values, Message write) {
    values.of[write.key] = max(values.of[write.key], write.value);
    return values;
}

static inline int is_empty(Values values) { return !memcmp(&values, &(Values){ 0 }, sizeof values); }

static inline void sync_directory(void) {
    int fd = open(".", O_RDONLY);
    fsync(fd);
    close(fd);
}

/* Writes within one sector, which is atomic. Returns whether it succeeded. */
static inline int write_at(const char *path, Values values, long offset, int syncs) {
    int fd = open(path, O_WRONLY), is_new = fd < 0;
    if (is_new) fd = open(path, O_WRONLY | O_CREAT, 0600);
    int ok = pwrite(fd, &values, sizeof values, offset) == sizeof values && !(syncs && fdatasync(fd));
    close(fd);
    if (is_new) sync_directory();
    return ok;
}

static inline int save(const char *path, Values values) { return write_at(path, values, 0, 1); }

/* Merges the last record of a file into `values`, and makes it durable. Returns the file's length, or -1. */
static inline long load(const char *path, Values *values) {
    Values last = { 0 };
    int fd = open(path, O_RDONLY);
    if (fd < 0) return -1;
    long length = lseek(fd, 0, SEEK_END);
    if (length > 0 && pread(fd, &last, sizeof last, length - sizeof last) > 0) merge(values, last);
    fsync(fd);
    close(fd);
    return length;
}

/* Returns whether the wall clock has jumped since the last call. */
static inline int has_clock_jumped(void) {
    static long offset;
    long old = offset;
    offset = milliseconds(CLOCK_REALTIME) - now();
    return old && labs(offset - old) > 50;
}

/* Serves durable registers. A request of kind OTHER is a write that the next WRITE makes durable. */
static inline void run_store(void) {
    Values values = { 0 };
    load("values", &values);
    for (Message request; receive(&request, FOREVER); reply(request)) {
        if (request.kind != READ) values = with_write(values, request);
        if (request.kind == WRITE) save("values", values);
        request.value = values.of[request.key];
        request.epoch = boot;
    }
}
