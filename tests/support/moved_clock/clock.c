/* Adds SHIFT seconds to the wall clock, also when a file is touched. The monotonic clock stays.
 * Programs that are started with an environment of their own get this LIBRARY too.
 * If SET_BACK names a file, the clock is also behind by a millisecond for each byte in that file. */

#define _GNU_SOURCE
#include <dlfcn.h>
#include <semaphore.h>
#include <spawn.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static void move(struct timespec *now) {
    now->tv_sec += SHIFT;
#ifdef SET_BACK
    struct stat file;
    if (!stat(SET_BACK, &file)) {
        long long nanoseconds = now->tv_sec * 1000000000LL + now->tv_nsec - file.st_size * 1000000LL;
        now->tv_sec = nanoseconds / 1000000000;
        now->tv_nsec = nanoseconds % 1000000000;
    }
#endif
}

/* A system call, because allocators ask for the time before dlsym can work. */
int clock_gettime(clockid_t clock, struct timespec *now) {
    int failed = syscall(SYS_clock_gettime, clock, now);
    if (!failed && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        move(now);
    return failed;
}

int gettimeofday(struct timeval *now, void *zone) {
    struct timespec exact;
    clock_gettime(CLOCK_REALTIME, &exact);
    TIMESPEC_TO_TIMEVAL(now, &exact);
    return 0;
}

time_t time(time_t *now) {
    struct timespec exact;
    clock_gettime(CLOCK_REALTIME, &exact);
    return now ? *now = exact.tv_sec : exact.tv_sec;
}

int utimensat(int folder, const char *path, const struct timespec times[2], int flags) {
    struct timespec now[2];
    clock_gettime(CLOCK_REALTIME, now);
    now[1] = now[0];
    return syscall(SYS_utimensat, folder, path, times ? times : now, flags);
}

/* Some builds of Python give their locks a deadline on the wall clock. The kernel's is not moved. */
int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    struct timespec unmoved = {deadline->tv_sec - SHIFT, deadline->tv_nsec};
    __typeof__(sem_timedwait) *original = dlsym(RTLD_NEXT, "sem_timedwait");
    return original(semaphore, &unmoved);
}

static size_t length(char *const variables[]) {
    size_t count = 0;
    while (variables && variables[count])
        count++;
    return count;
}

/* Copies the variables, and adds this library unless they already name one to preload. */
static char **preloading(char *const variables[], char *copy[]) {
    size_t count = length(variables);
    copy[count] = "LD_PRELOAD=" LIBRARY;
    copy[count + 1] = NULL;
    for (size_t place = 0; place < count; place++) {
        copy[place] = variables[place];
        if (!strncmp(variables[place], "LD_PRELOAD=", strlen("LD_PRELOAD=")))
            copy[count] = NULL;
    }
    return copy;
}

int execve(const char *path, char *const arguments[], char *const variables[]) {
    char *copy[length(variables) + 2];
    return syscall(SYS_execve, path, arguments, preloading(variables, copy));
}

int posix_spawn(pid_t *child, const char *path, const posix_spawn_file_actions_t *actions,
                const posix_spawnattr_t *options, char *const arguments[],
                char *const variables[]) {
    char *copy[length(variables) + 2];
    __typeof__(posix_spawn) *original = dlsym(RTLD_NEXT, "posix_spawn");
    return original(child, path, actions, options, arguments, preloading(variables, copy));
}
