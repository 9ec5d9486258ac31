/* A log with checksums on three servers. The first is the leader, and acknowledges a write once a follower has it too.
 *
 * The bug: recovery truncates the log at a bad record, as it must after a torn write, and trusts the rest. The correct leader
 * also fetches the newest values of both followers. */
#include "common.h"

typedef struct { long key, value, checksum; } Record;

static Values values;
static int file;
static long length;

static long checksum(Record record) { return (record.key + 1) * 1000003 + record.value * 998244353; }

static void append(Message write) {
    if (write.value <= values.of[write.key]) return;
    Record record = { write.key, write.value, 0 };
    record.checksum = checksum(record);
    if (pwrite(file, &record, sizeof record, length) != sizeof record || fdatasync(file)) exit(1);
    length += sizeof record;
    values = with_write(values, write);
}

static void recover(void) {
    Record record;
    file = open("log", O_RDWR | O_CREAT, 0600);
    while (read(file, &record, sizeof record) == sizeof record && (unsigned long)record.key < KEYS
           && record.value >> 32 == 0 && record.checksum == checksum(record)) {
        values.of[record.key] = record.value;
        length += sizeof record;
    }
    if (ftruncate(file, length) || fsync(file)) exit(1);
    sync_directory();
}

static void fetch(int follower) {
    for (int key = 0; key < KEYS; key++) {
        Message message = { READ, .key = key };
        while (!call(follower, &message, 1000)) continue;
        append(message);
    }
}

int main(void) {
    int is_leader = !strcmp(getenv("INDEX"), "1");
    start();
    recover();
    if (is_leader && !has_bug) fetch(2), fetch(3);
    for (Message request; receive(&request, FOREVER);) {
        if (request.kind == WRITE) {
            Message copy = request;
            if (is_leader && !call(2, &copy, 150) && !call(3, &copy, 150)) continue;
            append(request);
        }
        request.value = values.of[request.key];
        reply(request);
    }
}
