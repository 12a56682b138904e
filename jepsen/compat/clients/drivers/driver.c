// The driver for the C client. ../doc.go describes its input and output.
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "zookeeper.h"

static char pattern[1 << 20];

static void report_event(zhandle_t *zh, int type, int state, const char *path, void *context) {
    if (type == ZOO_CHANGED_EVENT) {
        printf("changed %s\n", path);
    }
}

// The completions own their path.
static void report_get(int rc, const char *data, int size, const struct Stat *stat, const void *context) {
    char *path = (char *)context;
    if (rc != ZOK) {
        printf("error get %s %s\n", path, zerror(rc));
    } else if (size < 0 || size > sizeof pattern || memcmp(data, pattern, size) != 0) {
        printf("get %s corrupt\n", path);
    } else {
        printf("get %s %d\n", path, size);
    }
    free(path);
}

static void report_set(int rc, const struct Stat *stat, const void *context) {
    char *path = (char *)context;
    if (rc != ZOK) {
        printf("error set %s %s\n", path, zerror(rc));
    } else {
        printf("set %s ok\n", path);
    }
    free(path);
}

static zhandle_t *open_session(const char *hosts, int session_ms, const char *keys) {
    if (keys == NULL) {
        return zookeeper_init(hosts, report_event, session_ms, NULL, NULL, 0);
    }
    char files[4 * PATH_MAX];
    snprintf(files, sizeof files, "%s/ca.pem,%s/client.pem,%s/client.pem,unencrypted", keys, keys, keys);
    return zookeeper_init_ssl(hosts, files, report_event, session_ms, NULL, NULL, 0);
}

static int start_call(zhandle_t *zh, const char *line) {
    char *path;
    int size;
    if (sscanf(line, "get %ms", &path) == 1) {
        return zoo_aget(zh, path, 0, report_get, path);
    }
    if (sscanf(line, "watch %ms", &path) == 1) {
        return zoo_aget(zh, path, 1, report_get, path);
    }
    if (sscanf(line, "set %ms %d", &path, &size) == 2) {
        return zoo_aset(zh, path, pattern, size, -1, report_set, path);
    }
    if (strcmp(line, "session\n") == 0) {
        printf("session %lld\n", (long long)zoo_client_id(zh)->client_id);
        return ZOK;
    }
    return ZBADARGUMENTS;
}

int main(int argc, char **argv) {
    signal(SIGPIPE, SIG_IGN); // OpenSSL writes to sockets without MSG_NOSIGNAL
    setlinebuf(stdout);
    for (size_t i = 0; i < sizeof pattern; i++) {
        pattern[i] = i % 251;
    }
    zhandle_t *zh = open_session(argv[1], atoi(argv[2]), argv[3]);
    if (zh == NULL) {
        perror("cannot create the client");
        return 1;
    }
    char line[256];
    while (fgets(line, sizeof line, stdin) != NULL) {
        int rc = start_call(zh, line);
        if (rc != ZOK) {
            printf("error %s: %s", zerror(rc), line);
        }
    }
    zookeeper_close(zh);
    puts("closed");
    return 0;
}
