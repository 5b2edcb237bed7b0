// A library for LD_PRELOAD that makes every sync of its process take DELAY_MICROS longer. Go calls the kernel without
// libc, so the calls are caught by seccomp (see seccomp_unotify(2)), and resumed by threads that have no filter.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define SYNCS_AT_ONCE 8

static int listener;
static pthread_mutex_t receiving = PTHREAD_MUTEX_INITIALIZER;

static void *resume_syncs(void *unused) {
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, NULL);
  for (;;) {
    struct seccomp_notif call = {0};
    pthread_mutex_lock(&receiving);
    int failed = ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call);
    pthread_mutex_unlock(&receiving);
    if (failed) continue;
    usleep(DELAY_MICROS);
    struct seccomp_notif_resp answer = {.id = call.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
  }
}

__attribute__((constructor)) static void catch_syncs(void) {
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  };
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  pthread_t thread;
  pthread_mutex_lock(&receiving);
  for (int i = 0; i < SYNCS_AT_ONCE; i++) pthread_create(&thread, NULL, resume_syncs, NULL);
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter);
  if (listener < 0) {
    perror("syncs can't be delayed");
    _exit(1);
  }
  pthread_mutex_unlock(&receiving);
}

// A write with O_DSYNC includes a sync. One of no file gives it the same delay, at the same cost.
static void delay_if_durable(int fd) {
  if (fcntl(fd, F_GETFL) & O_DSYNC) fdatasync(-1);
}

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t offset) {
  delay_if_durable(fd);
  return syscall(SYS_pwrite64, fd, bytes, length, offset);
}

// Which of the two names is called depends on how libuv was built.
ssize_t pwrite(int fd, const void *bytes, size_t length, off_t offset) {
  return pwrite64(fd, bytes, length, offset);
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t offset) {
  delay_if_durable(fd);
  return syscall(SYS_pwritev, fd, parts, count, offset, 0);
}

ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t offset) {
  return pwritev64(fd, parts, count, offset);
}
