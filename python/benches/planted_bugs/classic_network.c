/* Two servers with classic bugs of sockets and threads, one of which $BUG selects.
 *
 * The store keeps all registers in one document, and offers reads and compare-and-swap over TCP. The gateway turns each of the
 * client's writes into a read and a swap. Both serve requests concurrently. */
#include "common.h"
#include <pthread.h>
#include <signal.h>

/* A request or a response, which is longer than a TCP segment. A WRITE replaces `expected` with `values`. */
typedef struct { long kind, has_swapped; char padding[2000]; Values expected, values; } Frame;

static Values document;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static int send_frame(int fd, const Frame *frame) { return send(fd, frame, sizeof *frame, MSG_NOSIGNAL) == sizeof *frame; }

static int receive_frame(int fd, Frame *frame) {
    *frame = (Frame){ 0 };
    if (is_bug("whole-reads")) return recv(fd, frame, sizeof *frame, 0) > 0;
    return recv(fd, frame, sizeof *frame, MSG_WAITALL) == sizeof *frame;
}

static void *serve_connection(void *connection) {
    int fd = (long)connection;
    Frame frame;
    if (receive_frame(fd, &frame)) {
        pthread_mutex_lock(&lock);
        frame.has_swapped = frame.kind == WRITE && !memcmp(&document, &frame.expected, sizeof document);
        if (frame.has_swapped) {
            /* The bug lets reads proceed during the sync, and with them other swaps. */
            if (is_bug("unlocked-cas")) pthread_mutex_unlock(&lock);
            save("document", frame.values);
            if (is_bug("unlocked-cas")) pthread_mutex_lock(&lock);
            document = frame.values;
        }
        frame.values = document;
        pthread_mutex_unlock(&lock);
        send_frame(fd, &frame);
    }
    close(fd);
    return NULL;
}

static void run_store_with_threads(void) {
    struct sockaddr_in any = address(0);
    int fd = socket(AF_INET, SOCK_STREAM, 0), reuses = !is_bug("no-reuseaddr");
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof reuses);
    if (bind(fd, (struct sockaddr *)&any, sizeof any) || listen(fd, 64)) perror("bind"), exit(1);
    load("document", &document);
    for (pthread_t thread;; pthread_detach(thread))
        if (pthread_create(&thread, NULL, serve_connection, (void *)(long)accept(fd, NULL, NULL))) exit(1);
}

/* Sends a frame to the store, and replaces it with the response. Returns whether it succeeded. */
static int exchange(Frame *frame) {
    struct sockaddr_in store = address(2);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int ok = !connect(fd, (struct sockaddr *)&store, sizeof store) && send_frame(fd, frame) && receive_frame(fd, frame);
    close(fd);
    return ok;
}

static void forward(Message request) {
    Frame frame = { READ };
    if (!exchange(&frame)) return;
    while (request.kind == WRITE && !frame.has_swapped) {
        frame = (Frame){ WRITE, .expected = frame.values, .values = with_write(frame.values, request) };
        if (!exchange(&frame)) return;
    }
    request.value = frame.values.of[request.key];
    reply(request);
}

int main(int argc, char **argv) {
    start();
    if (argc > 1 && !strcmp(argv[1], "store")) run_store_with_threads();
    signal(SIGCHLD, SIG_IGN);
    for (Message request; receive(&request, FOREVER);)
        if (!fork()) forward(request), _exit(0);
}
