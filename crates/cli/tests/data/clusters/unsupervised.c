// Runs a command under a seccomp filter that makes supervision impossible. With `listener`, the filter has a listener, as under
// WSL2's mirrored networking. With `emulator`, the `seccomp` call does not exist, as under QEMU's user mode.
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

int main(int count, char **arguments) {
  (void)count;
  int has_listener = !strcmp(arguments[1], "listener"), status;
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_seccomp, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, has_listener ? SECCOMP_RET_ALLOW : SECCOMP_RET_ERRNO | ENOSYS),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog program = {4, rules};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, has_listener ? SECCOMP_FILTER_FLAG_NEW_LISTENER : 0, &program) < 0) return 99;
  if (!fork()) {
    execv(arguments[2], arguments + 2);
    return 98;
  }
  wait(&status);
  return WEXITSTATUS(status);
}
