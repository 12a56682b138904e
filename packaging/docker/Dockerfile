# Replaces the official Apache ZooKeeper image, Bitnami's and Confluent's: see docs/operate/CONTAINERS.md. From the repository root:
#     docker build -f packaging/docker/Dockerfile -t quoll .
#     docker build -f packaging/docker/Dockerfile -t quoll:root --target root .
FROM golang:1.27-alpine AS build
# These build tools are not in the final image, so their versions need no pinning.
# hadolint ignore=DL3018
RUN apk add --no-cache git make
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# COPY keeps the modes of the checkout, and a umask such as 027 would lock the image's user out.
RUN make build lab notices CGO_ENABLED=0 && chmod -R a+rX LICENSE bin build

FROM alpine:3.22 AS base
# The directories are writable under any UID, which OpenShift and docker run --user may choose. A new
# named volume inherits that from the directory that it is mounted on.
# The user zookeeper, the tools and the links serve commands written for the official image, such as
# ./bin/zkServer.sh status. BusyBox's adduser refuses a second name for an ID.
# hadolint ignore=DL3018
RUN apk add --no-cache bash curl netcat-openbsd tzdata \
	&& adduser -D -H -u 1000 quoll \
	&& echo 'zookeeper:x:1000:1000::/home/quoll:/bin/sh' >>/etc/passwd \
	&& echo 'zookeeper:x:1000:' >>/etc/group \
	&& install -d -m 1777 -o quoll -g quoll /conf /data /datalog /logs \
		/bitnami /bitnami/zookeeper /bitnami/zookeeper/data /var/lib/zookeeper /var/lib/zookeeper/data /var/lib/zookeeper/log \
	&& ln -s /usr/local/bin/zkServer.sh /usr/local/bin/zkCli.sh /usr/local/bin/zkCleanup.sh /bin/ \
	&& ln -s /usr/local/bin/entrypoint /docker-entrypoint.sh
COPY --from=build /src/bin/quoll /usr/local/bin/
COPY --from=build /src/build/lab /usr/local/share/quoll/lab
COPY --from=build /src/LICENSE /src/build/THIRD-PARTY-NOTICES /usr/local/share/doc/quoll/
COPY packaging/bin/*.sh packaging/docker/entrypoint /usr/local/bin/
# Not every builder has COPY --chmod.
RUN chmod a+rX /usr/local/bin/*.sh /usr/local/bin/entrypoint
ENV ZOO_CONF_DIR=/conf ZOO_DATA_DIR=/data ZOO_DATA_LOG_DIR=/datalog ZOO_LOG_DIR=/logs QUOLL_ZOOKEEPER_PHRASES=true
VOLUME ["/data", "/datalog", "/logs"]
EXPOSE 2181 2888 3888 8080
HEALTHCHECK --start-period=1m CMD ["entrypoint", "health"]
ENTRYPOINT ["entrypoint"]
CMD ["serve"]

# Starts as root, takes over the server's volumes and drops to user 1000, as the official image does.
# Scripts for that image know su-exec as gosu.
FROM base AS root
# hadolint ignore=DL3018
RUN apk add --no-cache su-exec \
	&& ln -s /sbin/su-exec /usr/local/bin/gosu
ENV QUOLL_DROP_ROOT=true

# The last stage is the default.
FROM base
USER 1000:1000
