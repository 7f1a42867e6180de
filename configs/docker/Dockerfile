# From the root of the repository: docker build -f configs/docker/Dockerfile -t syncpay .
ARG BUILDER=docker.io/library/swift:6.3-bookworm
# It must have liblz4, zlib and libstdc++, as every Debian has.
ARG BASE=docker.io/library/debian:bookworm-slim
# The stage or image that has the programs in /out/bin, and their notices in /out/share/doc.
ARG PROGRAMS=build

FROM ${BUILDER} AS build
COPY . /source
RUN /source/tools/install.sh /out && strip /out/bin/* \
 && mkdir -p /out/share/doc/syncpay && /source/tools/releasing/notices.sh >/out/share/doc/syncpay/NOTICES

FROM ${PROGRAMS} AS programs

FROM ${BASE}
# The zone of the books needs tzdata, a bucket the certificates, and a relay to PostgreSQL psql.
ARG PACKAGES="tzdata ca-certificates postgresql-client"
RUN dpkg -s ${PACKAGES} >/dev/null 2>&1 \
 || { apt-get update && apt-get install -y --no-install-recommends ${PACKAGES} \
      && rm -rf /var/lib/apt/lists/*; }
# The settings of `syncpay cluster init` go into /etc/syncpay, and name a socket in /run/syncpay.
RUN useradd --uid 10001 --user-group --no-log-init --home-dir /var/lib/syncpay syncpay \
 && install -d -o syncpay -g syncpay -m 750 /var/lib/syncpay \
 && install -d -o syncpay -g syncpay -m 755 /etc/syncpay \
 && ln -s /var/lib/syncpay /run/syncpay
COPY --from=programs /out/ /usr/
COPY --chown=10001:10001 configs/docker/syncpayd.json /etc/syncpay/
USER 10001:10001
WORKDIR /var/lib/syncpay
VOLUME /var/lib/syncpay
EXPOSE 5001 6001 6001/udp
# Healthy: the node answers and knows a leader. The socket needs no credentials.
HEALTHCHECK --interval=10s --start-period=10m \
  CMD ["syncpay", "leader", "show", "--node", "unix:/var/lib/syncpay/admin.sock", "--timeout", "5"]
CMD ["syncpayd", "--config", "/etc/syncpay/syncpayd.json"]
