/* A server with classic storage bugs. Its argument selects a storage engine, and $BUG selects a bug. */
#include "common.h"
#include <dirent.h>
#include <sys/mman.h>

#define PAGE 4096

static Values values;

/* Serves requests. `store` makes a write durable, and returns whether it succeeded. */
static void serve(int (*store)(Message)) {
    sync_directory();
    for (Message request; receive(&request, FOREVER);) {
        if (request.kind == WRITE) {
            if (is_bug("early-reply")) reply(request);
            if (!store(request)) continue;
            values = with_write(values, request);
        }
        request.value = values.of[request.key];
        reply(request);
    }
}

/* The engine `overwrite` has one file, which fits in a sector. */

static int overwrite(Message write) {
    if (is_bug("truncate-in-place")) close(open("values", O_WRONLY | O_TRUNC));
    return save("values", with_write(values, write));
}

/* The engine `snapshots` writes a numbered file each time, and keeps the last two. */

static long generation;

static const char *snapshot(long number) {
    static char name[32];
    sprintf(name, "snapshot.%ld", number);
    return name;
}

static void load_snapshot(void) {
    DIR *directory = opendir(".");
    long number;
    for (struct dirent *entry; (entry = readdir(directory));)
        if (sscanf(entry->d_name, "snapshot.%ld", &number) == 1)
            generation = is_bug("listing-order") ? number : max(generation, number);
    closedir(directory);
    load(snapshot(generation), &values);
}

static int write_snapshot(Message write) {
    Values next = with_write(values, write);
    int fd = open("temporary", O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (pwrite(fd, &next, sizeof next, 0) != sizeof next) exit(1);
    if (is_bug("sync-file-range")) sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
    else if (!is_bug("no-file-sync")) fsync(fd);
    close(fd);
    rename("temporary", snapshot(++generation));
    if (!is_bug("no-directory-sync")) sync_directory();
    unlink(snapshot(generation - 2));
    return 1;
}

/* The engine `mapped` has a page of a mapped file for each key. */

static struct { long value; char unused[PAGE - sizeof(long)]; } *pages;

static void map_pages(void) {
    int fd = open("pages", O_RDWR | O_CREAT, 0600);
    if (ftruncate(fd, KEYS * PAGE) || fsync(fd)) exit(1);
    pages = mmap(NULL, KEYS * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    for (int key = 0; key < KEYS; key++) values.of[key] = pages[key].value;
}

static int write_page(Message write) {
    pages[write.key].value = write.value;
    return !msync(is_bug("msync-wrong-page") ? pages : pages + write.key, PAGE, MS_SYNC);
}

/* The engines `log` and `preallocated` append records that span several sectors. */

typedef struct { long size, key; char padding[3000]; long value, checksum; } Record;

static int log_file;
static long log_length;

static long checksum(const Record *record) { return (record->key + 1) * 1000003 + record->value * 998244353; }

static void replay_log(int preallocates) {
    int verifies = !is_bug("no-checksum-growing") && !is_bug("no-checksum-preallocated");
    log_file = open("log", O_RDWR | O_CREAT, 0600);
    for (Record record; read(log_file, &record, sizeof record) == sizeof record; log_length += sizeof record) {
        if (record.size != sizeof record || (verifies && record.checksum != checksum(&record))) break;
        values.of[record.key] = record.value;
    }
    if (is_bug("torn-tail")) log_length = lseek(log_file, 0, SEEK_END);
    if (ftruncate(log_file, log_length) || (preallocates && fallocate(log_file, 0, 0, 1 << 18))) exit(1);
    fsync(log_file);
}

/* Appends a record. After an error, the next record takes its place. */
static int append(Message write) {
    Record record = { sizeof record, write.key, .value = write.value };
    record.checksum = checksum(&record);
    long written = pwrite(log_file, &record, sizeof record, log_length);
    if (is_bug("short-write") ? written < 0 : written != sizeof record) return 0;
    while (fdatasync(log_file)) {
        if (!is_bug("retried-sync")) return 0;
        usleep(50000);
    }
    log_length += written;
    return 1;
}

int main(int argc, char **argv) {
    const char *engine = argc > 1 ? argv[1] : "";
    start();
    if (!strcmp(engine, "overwrite")) load("values", &values), serve(overwrite);
    if (!strcmp(engine, "snapshots")) load_snapshot(), serve(write_snapshot);
    if (!strcmp(engine, "mapped")) map_pages(), serve(write_page);
    if (!strcmp(engine, "log")) replay_log(0), serve(append);
    if (!strcmp(engine, "preallocated")) replay_log(1), serve(append);
    return 1;
}
