# An image with the Debian package. From the top of the tree:
#   docker build -f launch/Dockerfile -t raftbus .
# compose.yaml starts three nodes of it, and helm/raftbus runs it on Kubernetes.
FROM debian:12-slim AS build
# GCC 16 and CMake 4.4 come from conda-forge. Each has its own prefix, so that its libraries do not
# replace Debian's. The compiler uses Debian's C library.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/micromamba
COPY --from=mambaorg/micromamba:2 /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
RUN micromamba create -qy -p /opt/gcc -c conda-forge "gxx_impl_linux-$(uname -m | sed s/x86_//)=16" \
    && printf '#!/bin/sh\nexec /opt/gcc/bin/%s-conda-linux-gnu-g++ --sysroot=/ "$@"\n' "$(uname -m)" \
        >/usr/local/bin/c++ \
    && chmod +x /usr/local/bin/c++ \
    && echo /opt/gcc/lib >/etc/ld.so.conf.d/0-gcc.conf && ldconfig
RUN micromamba create -qy -p /opt/cmake -c conda-forge cmake=4.4 \
    && ln -s /opt/cmake/bin/cmake /usr/local/bin/cmake
COPY . /build/raftbus
WORKDIR /build/raftbus
RUN apt-get update && apt-get build-dep -y --no-install-recommends ./
RUN dpkg-buildpackage -b -uc

FROM debian:12-slim
COPY --from=build /build/raftbus_*.deb /tmp/
RUN apt-get update && apt-get install -y --no-install-recommends \
        systemd-standalone-sysusers systemd-standalone-tmpfiles /tmp/raftbus_*.deb \
    && rm -rf /var/lib/apt/lists/* /tmp/*.deb
# With this link, a container of etcd needs no other command.
RUN ln -s /usr/bin/raftbus /usr/local/bin/etcd
USER raftbus
VOLUME /var/lib/raftbus
EXPOSE 7238 7239 7241 7242
ENTRYPOINT ["raftbus"]
CMD ["node", "--config", "/etc/raftbus/raftbus.conf"]
