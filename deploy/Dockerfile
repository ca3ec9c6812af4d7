# An image with only the program:
#
#   docker build -f deploy/Dockerfile -t holdfast .
#   docker run -v node1:/data -p 7001:7001 holdfast server --id 1 --peers 1=HOST:7001 --listen :7001 --data /data
#
# The program takes its version from the checkout. For sources without .git, set it with --build-arg VERSION=v1.2.3.
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-X github.com/holdfastdb/holdfast/cmd/holdfast/internal/build.stamped=$VERSION" \
        -o /holdfast ./cmd/holdfast && mkdir /data

FROM gcr.io/distroless/static-debian12:nonroot
COPY --from=build /holdfast /holdfast
# A new volume gets the owner of the directory it is mounted on, which must be the user below.
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
# Clients and other nodes; /metrics, /livez and /readyz with --metrics-addr :7002.
EXPOSE 7001 7002 2379
ENTRYPOINT ["/holdfast"]
