// Cases for threads and signals that Python cannot express, because it retries interrupted calls. See cases.py for the output.
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static volatile int sender, status;

static void remember(int number, siginfo_t *info, void *context) { sender = info->si_pid, status = info->si_status; }

// Starts a child that exits with 7 after a delay, and catches its SIGCHLD.
static int expect_sigchld(int flags, int micros) {
  sigaction(SIGCHLD, &(struct sigaction){.sa_sigaction = remember, .sa_flags = SA_SIGINFO | flags}, NULL);
  int child = fork();
  if (child == 0) usleep(micros), _exit(7);
  return child;
}

static void sigchld_ends_select_with_the_remaining_time(void) {
  int child = expect_sigchld(SA_RESTART, 200000);
  struct timeval left = {50, 0};
  assert(select(0, NULL, NULL, NULL, &left) == -1 && errno == EINTR);
  assert(sender == child && status == 7 && left.tv_sec < 50 && left.tv_sec > 20);
}

static void signals_do_not_interrupt_the_disk(void) {
  int fd = open("journal", O_CREAT | O_WRONLY | O_DSYNC, 0600), count = 0;
  for (expect_sigchld(0, 5000); !sender; count++) assert(write(fd, "x", 1) == 1 && fdatasync(fd) == 0);
  assert(lseek(fd, 0, SEEK_END) == count);
}

static void an_interrupted_write_returns_its_count(void) {
  static char data[4 << 20];
  int ends[2];
  assert(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
  expect_sigchld(SA_RESTART, 200000);
  long count = write(ends[0], data, sizeof data);
  assert(count > 0 && read(ends[1], data, sizeof data) == count);
}

static void *sleep_forever(void *unused) { return poll(NULL, 0, -1), NULL; }

static void threads_are_named_and_cancelled(void) {
  pthread_t thread;
  char name[16];
  void *result;
  pthread_create(&thread, NULL, sleep_forever, NULL);
  usleep(10000);
  assert(!pthread_setname_np(thread, "flusher") && !pthread_getname_np(thread, name, 16) && !strcmp(name, "flusher"));
  assert(!pthread_cancel(thread) && !pthread_join(thread, &result) && result == PTHREAD_CANCELED);
}

static void *outlive(void *main_thread) {
  assert(pthread_join((pthread_t)main_thread, NULL) == 0 && write(creat("late", 0600), "x", 1) == 1);
  return NULL;
}

static void a_thread_outlives_the_main_thread(void) {
  pthread_create(&(pthread_t){0}, NULL, outlive, (void *)pthread_self());
  pthread_exit(NULL);
}

static pthread_mutex_t status_lock = PTHREAD_MUTEX_INITIALIZER;

static void *set_status_later(void *unused) { return usleep(5000), status = 1, NULL; }

static void a_thread_polls_under_a_mutex(void) {
  pthread_create(&(pthread_t){0}, NULL, set_status_later, NULL);
  while (!status) pthread_mutex_lock(&status_lock), pthread_mutex_unlock(&status_lock);
}

static void futexes_work_between_processes(void) {
  struct { pthread_mutex_t lock; int word, turn; } *shared = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  pthread_mutexattr_t kind;
  pthread_mutexattr_init(&kind);
  pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
  pthread_mutexattr_setprotocol(&kind, PTHREAD_PRIO_INHERIT);
  pthread_mutex_init(&shared->lock, &kind);
  if (fork() == 0) {
    pthread_mutex_lock(&shared->lock);
    while (syscall(SYS_futex, &shared->word, FUTEX_WAKE, 1) == 0) usleep(1000);
    usleep(20000), shared->turn = 1;
    _exit(pthread_mutex_unlock(&shared->lock));
  }
  assert(syscall(SYS_futex, &shared->word, FUTEX_WAIT, 0, NULL) == 0);
  assert(!pthread_mutex_timedlock(&shared->lock, &(struct timespec){time(NULL) + 50}) && shared->turn == 1);
}

static void a_child_can_die_with_its_parent(void) {
  int alive[2], ready[2];
  char byte;
  assert(pipe(alive) == 0 && pipe(ready) == 0);
  if (fork() == 0) {
    if (fork() == 0) prctl(PR_SET_PDEATHSIG, SIGKILL), close(ready[1]), sleep(99);
    close(ready[1]), _exit(read(ready[0], &byte, 1));
  }
  close(alive[1]), close(ready[1]);
  assert(read(alive[0], &byte, 1) == 0);
}

static void asynchronous_io_completes(void) {
  aio_context_t queue = 0;
  struct io_event event;
  char text[8] = "";
  int fd = open("segment", O_CREAT | O_RDWR | O_DSYNC, 0600), done = eventfd(0, 0);
  struct iocb request = {.aio_data = 9, .aio_lio_opcode = IOCB_CMD_PWRITE, .aio_fildes = fd, .aio_buf = (long)"entry",
                         .aio_nbytes = 5, .aio_offset = 3, .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = done}, *list = &request;
  assert(syscall(SYS_io_setup, 4, &queue) == 0 && syscall(SYS_io_submit, queue, 1L, &list) == 1);
  assert(syscall(SYS_io_getevents, queue, 1L, 1L, &event, NULL) == 1 && event.data == 9 && event.res == 5);
  request.aio_lio_opcode = IOCB_CMD_PREAD, request.aio_buf = (long)text, request.aio_nbytes = 7;
  assert(eventfd_read(done, &(eventfd_t){0}) == 0 && syscall(SYS_io_submit, queue, 1L, &list) == 1);
  assert(syscall(SYS_io_getevents, queue, 1L, 1L, &event, NULL) == 1 && event.res == 5 && !strcmp(text, "entry"));
  assert(syscall(SYS_io_getevents, queue, 1L, 1L, &event, &(struct timespec){0, 1000000}) == 0);
  assert(syscall(SYS_io_destroy, queue) == 0);
}

static void run(const char *name, void (*body)(void)) {
  int result, child = fork();
  if (child == 0) alarm(60), body(), _exit(0);
  waitpid(child, &result, 0);
  fprintf(stderr, "%s %s\n", result ? "failed" : "passed", name);
}
#define RUN(name) run(#name, name)

int main(void) {
  RUN(sigchld_ends_select_with_the_remaining_time);
  RUN(signals_do_not_interrupt_the_disk);
  RUN(an_interrupted_write_returns_its_count);
  RUN(threads_are_named_and_cancelled);
  RUN(a_thread_outlives_the_main_thread);
  RUN(a_thread_polls_under_a_mutex);
  RUN(futexes_work_between_processes);
  RUN(a_child_can_die_with_its_parent);
  RUN(asynchronous_io_completes);
  fputs("finished\n", stderr);
}
