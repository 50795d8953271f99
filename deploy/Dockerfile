# The programs are built without cgo and need no other files. The images have no shell.
#
#   docker build -f deploy/Dockerfile -t netbank:0.8.0 .
#   docker build -f deploy/Dockerfile -t netbank-lab:0.8.0 --target lab .
FROM golang:1.27-bookworm AS build
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o / ./cmd/netbank ./cmd/netbank-lab

# For the chart's trial: the simulated core, test payments and rehearsals.
FROM gcr.io/distroless/static-debian12:nonroot AS lab
COPY --from=build /netbank /netbank-lab /
ENTRYPOINT ["/netbank-lab"]
CMD ["--help"]

# The product, which has no simulated part.
FROM gcr.io/distroless/static-debian12:nonroot
COPY --from=build /netbank /netbank
ENTRYPOINT ["/netbank"]
CMD ["--help"]
