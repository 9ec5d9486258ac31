// Edge cases that the supervisor must handle. The first argument selects one.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/io_uring.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static long long now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static void print_result(const char *label, long long value) {
  printf("%s %lld\n", label, value);
  fflush(stdout);
}

static const long long MS = 1000000;

// Sleeps as Ruby does, by polling until the clock is past the deadline, and prints the number of polls.
static void sleep_past_deadline(void) {
  long long end = now() + 10 * MS;
  int poll_count = 0;
  while (now() <= end) {
    poll(NULL, 0, (end - now()) / MS + ((end - now()) % MS != 0));
    poll_count++;
  }
  print_result("polls", poll_count);
}

static void busy_poll(void) {
  struct pollfd in = {0, POLLIN, 0};
  long long end = now() + 20 * MS;
  while (now() < end) poll(&in, 1, 0);
  print_result("elapsed", 20);
}

static void spin_on_clock(void) {
  long long end = now() + 20 * MS;
  while (now() < end) {}
  struct timespec t;
  end = now() + 20 * MS;
  do syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &t);
  while (t.tv_sec * 1000000000LL + t.tv_nsec < end);
  print_result("elapsed", 40);
}

static void compute(void) {
  long long begin = now();
  volatile unsigned long sum = 0;
  for (unsigned long i = 0; i < 50000000; i++) sum += i;
  print_result("elapsed", (now() - begin) / MS);
}

static void *print_thread_id(void *unused) {
  print_result("thread", syscall(SYS_gettid));
  return unused;
}

static void print_random_sources(void) {
  pthread_t thread;
  pthread_create(&thread, NULL, print_thread_id, NULL);
  pthread_join(thread, NULL);
  unsigned char bytes[8];
  getrandom(bytes, 8, 0);
  print_result("random", *(long long *)bytes);
  print_result("at_random", *(long long *)getauxval(AT_RANDOM));
  read(open("/dev/urandom", O_RDONLY), bytes, 8);
  print_result("urandom", *(long long *)bytes);
  readv(dup(open("/dev/random", O_RDONLY)), (struct iovec[]){{bytes, 3}, {bytes + 3, 5}}, 2);
  print_result("dev_random", *(long long *)bytes);
  read(open("/proc/sys/kernel/random/uuid", O_RDONLY), bytes, 8);
  print_result("uuid", *(long long *)bytes);
  print_result("pid", getpid());
  print_result("pid_is_tid", getpid() == (int)syscall(SYS_gettid));
  print_result("address", (long long)malloc(100));
}

// Returns the loopback address with the port that the test passes in `PORT`.
static struct sockaddr_in test_address(void) {
  return (struct sockaddr_in){AF_INET, htons(atoi(getenv("PORT"))), {htonl(INADDR_LOOPBACK)}};
}

static void bind_sockets(void) {
  int udp = socket(AF_INET, SOCK_DGRAM, 0), tcp = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in address = {.sin_family = AF_INET};
  socklen_t length = sizeof address;
  print_result("udp", bind(udp, (struct sockaddr *)&address, length));
  getsockname(udp, (struct sockaddr *)&address, &length);
  print_result("has_port", address.sin_port != 0);
  print_result("device", setsockopt(tcp, SOL_SOCKET, SO_BINDTODEVICE, "lo", 3));
  print_result("tcp", bind(tcp, (struct sockaddr *)&address, length) + listen(tcp, 1));
  print_result("backlog", listen(tcp, 2));
  print_result("ready", poll((struct pollfd[]){{udp, POLLIN, 0}, {tcp, POLLIN, 0}}, 2, 10));
}

static void try_blocked_syscalls(void) {
  int udp = socket(AF_INET, SOCK_DGRAM, 0), tcp = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in address = test_address();
  print_result("connect", connect(tcp, (struct sockaddr *)&address, sizeof address) < 0 ? errno : 0);
  print_result("sendto", sendto(udp, "x", 1, 0, (struct sockaddr *)&address, sizeof address) < 0 ? errno : 0);
  struct msghdr message = {&address, sizeof address, &(struct iovec){"x", 1}, 1};
  print_result("sendmsg", sendmsg(udp, &message, 0) < 0 ? errno : 0);
  connect(udp, (struct sockaddr *)&address, sizeof address);
  print_result("write", write(udp, "x", 1));
  struct io_uring_params params = {0};
  print_result("io_uring", syscall(SYS_io_uring_setup, 8, &params) < 0 ? errno : 0);
}

// Forks without calling `exec`. The child must also run in virtual time.
static void fork_and_wait(void) {
  long long begin = now();
  if (fork() == 0) {
    usleep(5000);
    print_result("child", (now() - begin) / MS);
    exit(3);
  }
  int status;
  wait(&status);
  print_result("status", WEXITSTATUS(status));
  print_result("parent", (now() - begin) / MS);
}

static void leave_daemon(void) {
  if (fork() == 0) {
    setsid();
    for (;;) pause();
  }
  print_result("forked", 1);
}

static volatile int handled;

static void on_signal(int signum) { (void)signum; handled++; }

static void *sleep_until_signal(void *unused) {
  (void)unused;
  struct timespec long_time = {100, 0};
  int result = nanosleep(&long_time, NULL);
  print_result("interrupted", result < 0 && errno == EINTR);
  return NULL;
}

static void send_signals(void) {
  struct sigaction action = {.sa_handler = on_signal};
  sigaction(SIGUSR1, &action, NULL);
  pthread_t thread;
  pthread_create(&thread, NULL, sleep_until_signal, NULL);
  usleep(1000);
  pthread_kill(thread, SIGUSR1);
  print_result("handled", handled);
  pthread_join(thread, NULL);
  print_result("exists", kill(getpid(), 0));
  print_result("raised", raise(SIGUSR1) + handled);
  action.sa_flags = SA_RESTART;
  sigaction(SIGUSR1, &action, NULL);
  print_result("restart", kill(getpid(), SIGUSR1) + handled);
}

// Waits 10 ms each with `select`, `ppoll`, `epoll_wait` and a condition variable, then 1 s with `clock_nanosleep`.
static void wait_with_timeouts(void) {
  long long begin = now();
  fd_set set;
  FD_ZERO(&set);
  FD_SET(0, &set);
  struct timeval tv = {0, 10000};
  print_result("select", select(1, &set, NULL, NULL, &tv));
  print_result("set", FD_ISSET(0, &set));
  struct timespec ts = {0, 10 * MS};
  struct pollfd in = {0, POLLIN, 7};
  print_result("ppoll", ppoll(&in, 1, &ts, NULL) + in.revents);
  int epoll = epoll_create1(0);
  struct epoll_event event = {.events = EPOLLIN};
  epoll_ctl(epoll, EPOLL_CTL_ADD, 0, &event);
  print_result("epoll", epoll_wait(epoll, &event, 1, 10));
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
  pthread_mutex_lock(&mutex);
  clock_gettime(CLOCK_REALTIME, &ts);
  ts.tv_nsec += 10 * MS;
  ts.tv_sec += ts.tv_nsec / 1000000000;
  ts.tv_nsec %= 1000000000;
  print_result("condition", pthread_cond_timedwait(&condition, &mutex, &ts));
  clock_gettime(CLOCK_MONOTONIC, &ts);
  ts.tv_sec += 1;
  clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &ts, NULL);
  print_result("elapsed", (now() - begin) / MS);
}

static void *sleep_long(void *unused) {
  (void)unused;
  sleep(1000);
  return NULL;
}

static void exhaust_threads(void) {
  pthread_t thread;
  int started = 0;
  pthread_attr_t small_stack;
  pthread_attr_init(&small_stack);
  pthread_attr_setstacksize(&small_stack, 65536);
  while (started < 10000 && pthread_create(&thread, &small_stack, sleep_long, NULL) == 0) started++;
  print_result("stopped", started < 10000);
}

static void use_timerfd(void) {
  long long begin = now(), count;
  int timer = timerfd_create(CLOCK_MONOTONIC, 0), epoll = epoll_create1(0);
  struct itimerspec setting = {{0, 10 * MS}, {0, 100 * MS}};
  timerfd_settime(timer, 0, &setting, NULL);
  read(timer, &count, 8);
  print_result("first", (now() - begin) / MS);
  usleep(35000);
  read(dup(timer), &count, 8);
  print_result("count", count);
  struct epoll_event event = {.events = EPOLLIN};
  epoll_ctl(epoll, EPOLL_CTL_ADD, timer, &event);
  epoll_wait(epoll, &event, 1, -1);
  print_result("epoll", (now() - begin) / MS);
  timerfd_gettime(timer, &setting);
  print_result("interval", setting.it_interval.tv_nsec / MS);
  timerfd_settime(timer, 0, &(struct itimerspec){0}, NULL);
  print_result("disarmed", poll(&(struct pollfd){timer, POLLIN, 0}, 1, 50));
}

static void use_alarms(void) {
  long long begin = now();
  sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART}, NULL);
  alarm(5);
  print_result("replaced", alarm(2));
  pause();
  print_result("alarm", (now() - begin) / MS);
  struct itimerval setting = {{0, 30000}, {0, 30000}};
  setitimer(ITIMER_REAL, &setting, NULL);
  print_result("poll", poll(NULL, 0, -1) < 0 && errno == EINTR);
  struct timespec left = {0, 100 * MS};
  while (nanosleep(&left, &left) < 0) {}
  print_result("handled", handled);
  getitimer(ITIMER_REAL, &setting);
  print_result("left", setting.it_value.tv_usec / 1000);
}

static void on_timer(union sigval value) { print_result("thread", value.sival_int); }

static void use_posix_timers(void) {
  long long begin = now();
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGRTMIN);
  sigprocmask(SIG_BLOCK, &set, NULL);
  timer_t timer;
  struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGRTMIN, .sigev_value = {7}};
  timer_create(CLOCK_REALTIME, &event, &timer);
  struct itimerspec setting = {0};
  clock_gettime(CLOCK_REALTIME, &setting.it_value);
  setting.it_value.tv_sec += 3;
  timer_settime(timer, TIMER_ABSTIME, &setting, NULL);
  siginfo_t info;
  sigwaitinfo(&set, &info);
  print_result("value", info.si_code == SI_TIMER ? info.si_value.sival_int : -1);
  print_result("elapsed", (now() - begin) / MS);
  event = (struct sigevent){.sigev_notify = SIGEV_THREAD, .sigev_notify_function = on_timer, .sigev_value = {8}};
  timer_create(CLOCK_MONOTONIC, &event, &timer);
  timer_settime(timer, 0, &(struct itimerspec){.it_value = {1, 0}}, NULL);
  sleep(2);
}

static void read_clocks(void) {
  struct timespec wall, alarm_clock;
  clock_gettime(CLOCK_REALTIME, &wall);
  clock_gettime(CLOCK_REALTIME_ALARM, &alarm_clock);
  print_result("alarm_is_wall", wall.tv_sec == alarm_clock.tv_sec);
  struct timeval first, second;
  gettimeofday(&first, NULL);
  gettimeofday(&second, NULL);
  print_result("increases", timercmp(&first, &second, <));
  // .NET repeats a calibration loop until this holds.
  struct timespec before, after;
  clock_gettime(CLOCK_MONOTONIC, &before);
  clock_gettime(CLOCK_MONOTONIC, &after);
  print_result("exceeds_microsecond", (after.tv_sec - before.tv_sec) * 1000000000 + after.tv_nsec - before.tv_nsec > 1000);
}

static volatile long counter;
static pthread_mutex_t counter_lock = PTHREAD_MUTEX_INITIALIZER;

// Actions between reading and writing the counter.
static void write_nothing(void) { write(2, "", 0); }
static void read_clock(void) { now(); }
static void call_function(void) { volatile char frame[512]; frame[0] = 0; (void)frame; }
static void (*volatile in_between)(void);

static void *increment(void *is_locked) {
  for (int i = 0; i < (in_between == call_function ? 100000 : 50); i++) {
    if (is_locked) pthread_mutex_lock(&counter_lock);
    long value = counter;
    in_between();
    counter = value + 1;
    if (is_locked) pthread_mutex_unlock(&counter_lock);
  }
  return NULL;
}

// Prints the number of updates that four threads lose, first with a lock and then without.
static void race(void (*action)(void)) {
  in_between = action;
  print_result("started", 1);
  for (long is_locked = 1; is_locked >= 0; is_locked--) {
    pthread_t threads[4];
    counter = 4 * (action == call_function ? -100000 : -50);
    for (int i = 0; i < 4; i++) pthread_create(&threads[i], NULL, increment, (void *)is_locked);
    for (int i = 0; i < 4; i++) pthread_join(threads[i], NULL);
    print_result("lost", -counter);
  }
}

static void *set_counter(void *unused) {
  counter = 1;
  return unused;
}

static void spin_until_set(void) {
  pthread_t thread;
  pthread_create(&thread, NULL, set_counter, NULL);
  while (!counter) {}
  print_result("set", counter);
}

// Prints whether a loop of short sleeps needs about one iteration per millisecond.
static void sleep_briefly(void) {
  int count = 0;
  for (long long end = now() + 100 * MS; now() < end; count++) usleep(1);
  print_result("coalesced", count > 90 && count < 110);
  // Go's monitor thread sleeps like this.
  count = 0;
  for (long long end = now() + 100 * MS; now() < end; count++) syscall(SYS_nanosleep, &(struct timespec){0, 20000}, NULL);
  print_result("monitor", count > 15 && count < 25);
}

// Reads the cycle counter's frequency as Abseil does. If that fails, Abseil measures it.
static void read_cycle_frequency(void) {
  char text[32] = {0};
  read(open("/sys/devices/system/cpu/cpu0/tsc_freq_khz", O_RDONLY), text, sizeof text - 1);
  print_result("known", atoll(text) > 0);
}

static void retry_forever(void) {
  print_result("started", 1);
  usleep(1000);
  for (;; sched_yield())
    for (counter = 0; counter < 10000000; counter++) {}
}

// With a low priority, the process may wait long for a CPU after the supervisor has resumed it.
static void vfork_with_low_priority(void) {
  int children = 0, wanted = atoi(getenv("CHILDREN"));
  nice(10);
  for (int status; children < wanted; children++) {
    if (vfork() == 0) _exit(3);
    if (wait(&status) < 0 || WEXITSTATUS(status) != 3) break;
  }
  print_result("children", children);
}

static void *write_a_lot(void *letter) {
  static char line[2][3 << 20];
  char *own = line[*(char *)letter - 'a'];
  memset(own, *(char *)letter, sizeof *line - 1);
  own[sizeof *line - 1] = '\n';
  write(1, own, sizeof *line);
  return 0;
}

// Each line is larger than the output pipe.
static void write_long_lines(void) {
  pthread_t thread;
  pthread_create(&thread, 0, write_a_lot, "a");
  write_a_lot("b");
  pthread_join(thread, 0);
}

static volatile int is_done;

static void *finish_later(void *unused) {
  usleep(10000);
  is_done = 1;
  return unused;
}

// Standard output is always ready. Polling it is free, but cannot keep time from passing for ever.
static void poll_ready_file(void) {
  struct pollfd output = {1, POLLOUT, 0};
  long long start = now();
  for (int count = 0; count < 2000; count++) poll(&output, 1, 0);
  printf("elapsed %lld\n", (now() - start) / 1000000);
  pthread_t thread;
  pthread_create(&thread, 0, finish_later, 0);
  while (!is_done) poll(&output, 1, 0);
  puts("done");
}

int main(int argc, char **argv) {
  (void)argc;
  const struct { const char *name; void (*run)(void); } cases[] = {
      {"late", sleep_past_deadline}, {"polls", busy_poll}, {"spins", spin_on_clock}, {"computes", compute},
      {"random", print_random_sources}, {"network", try_blocked_syscalls}, {"forks", fork_and_wait},
      {"daemon", leave_daemon}, {"signals", send_signals}, {"waits", wait_with_timeouts},
      {"threads", exhaust_threads}, {"binds", bind_sockets}, {"timerfd", use_timerfd}, {"alarms", use_alarms},
      {"posix_timers", use_posix_timers}, {"clocks", read_clocks}, {"flag", spin_until_set},
      {"retries", retry_forever}, {"naps", sleep_briefly}, {"frequency", read_cycle_frequency},
      {"vforks", vfork_with_low_priority}, {"long_lines", write_long_lines}, {"ready", poll_ready_file}};
  for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++)
    if (!strcmp(argv[1], cases[i].name)) { cases[i].run(); return 0; }
  if (!strcmp(argv[1], "race_write")) return race(write_nothing), 0;
  if (!strcmp(argv[1], "race_clock")) return race(read_clock), 0;
  if (!strcmp(argv[1], "race_call")) return race(call_function), 0;
  if (!strcmp(argv[1], "busy")) for (;;) {}
  if (!strcmp(argv[1], "floods")) for (;;) printf("%01000d\n", 0);
  if (!strcmp(argv[1], "syscalls")) for (;;) syscall(SYS_getpid);
  if (!strcmp(argv[1], "aborts")) abort();
  fprintf(stderr, "unknown case");
  return 2;
}
