# Accepts the same environment variables as the official Apache ZooKeeper image. From the repository root:
#     docker build -f packaging/docker/Dockerfile -t quoll .
FROM golang:1.26-alpine AS build
# These build tools are not in the final image, so their versions need no pinning.
# hadolint ignore=DL3018
RUN apk add --no-cache git make
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN make build lab CGO_ENABLED=0

FROM alpine:3.22
RUN adduser -D -H -u 1000 quoll \
	&& install -d -o quoll -g quoll /conf /data /datalog
COPY --from=build /src/bin/quoll /usr/local/bin/
COPY --from=build /src/build/lab /usr/local/share/quoll/lab
COPY packaging/docker/entrypoint /usr/local/bin/
USER 1000:1000
VOLUME ["/data", "/datalog"]
EXPOSE 2181 2888 3888
HEALTHCHECK --start-period=1m CMD ["quoll", "health"]
ENTRYPOINT ["entrypoint"]
CMD ["serve"]
