# The program is built without cgo and needs no other files. The image has no shell.
#
#   docker build -f deploy/Dockerfile -t netbank .
FROM golang:1.27-bookworm AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o /netbank ./cmd/netbank

FROM gcr.io/distroless/static-debian12:nonroot
COPY --from=build /netbank /netbank
ENTRYPOINT ["/netbank"]
CMD ["--help"]
