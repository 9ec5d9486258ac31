// Has the bug that its argument names. It then exits while two other threads hold the only pointers to their memory.
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void *hold_memory(void *unused) {
  char *block = malloc(8);
  sleep(100);
  puts(block);
  return unused;
}

static void *leak(void *unused) {
  for (int count = 0; count < 10; count++) {
    char *volatile block = malloc(8);
    (void)block;
  }
  return unused;
}

int main(int count, char **arguments) {
  pthread_t thread;
  volatile int total = INT_MAX;
  fputs("working ... ", stderr);
  if (!strcmp(arguments[1], "overflow")) total += count;
  if (!strcmp(arguments[1], "leak")) {
    pthread_create(&thread, NULL, leak, NULL);
    pthread_join(thread, NULL);
  }
  for (int index = 0; index < 2; index++) pthread_create(&thread, NULL, hold_memory, NULL);
  usleep(1000);
}
