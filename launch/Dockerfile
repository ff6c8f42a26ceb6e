# An image with the Debian package. From the top of the tree:
#   docker build -f launch/Dockerfile -t raftbus .
# compose.yaml starts three nodes of it, and helm/raftbus runs it on Kubernetes.
FROM debian:12-slim AS build
COPY . /build/raftbus
WORKDIR /build/raftbus
RUN apt-get update && apt-get build-dep -y --no-install-recommends ./
RUN dpkg-buildpackage -b -uc

FROM debian:12-slim
COPY --from=build /build/raftbus_*.deb /tmp/
RUN apt-get update && apt-get install -y --no-install-recommends \
        systemd-standalone-sysusers systemd-standalone-tmpfiles /tmp/raftbus_*.deb \
    && rm -rf /var/lib/apt/lists/* /tmp/*.deb
USER raftbus
VOLUME /var/lib/raftbus
EXPOSE 7238 7239 7241 7242
ENTRYPOINT ["raftbus"]
CMD ["node", "--config", "/etc/raftbus/raftbus.conf"]
