# A member of the store. In the root of a clone or of the npm package:
#   docker build -f deploy/Dockerfile -t raftwright .
FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY . .
# The npm package is built already, and has no scripts/bundle.js.
RUN if [ -f scripts/bundle.js ]; then rm -rf dist && npm ci --ignore-scripts --no-audit --no-fund && npm run build; fi
# Mozilla's CA certificates, as bundled with Node.js. Debian's slim image has none.
RUN node --print "tls.rootCertificates.join('\n')" > ca-certificates.crt
# Nor does it have this library, which Node.js needs.
RUN cp "$(ldd "$(command -v node)" | awk '/libatomic/ { print $3 }')" libatomic.so.1

FROM debian:bookworm-slim
COPY --from=build /usr/local/bin/node /usr/local/bin/node
COPY --from=build /build/libatomic.so.1 /usr/lib/
COPY --from=build /build/ca-certificates.crt /etc/ssl/certs/
WORKDIR /opt/raftwright
COPY --from=build /build/package.json /build/LICENSE ./
COPY --from=build /build/bin/raftwright /build/bin/load.js /build/bin/check-node.js /build/bin/package.json bin/
COPY --from=build /build/deploy/health-check deploy/
COPY --from=build /build/dist/programs dist/programs
COPY --from=build /build/dist/browser/store.js dist/browser/
# Any user can create the directories for data and backups, which only that user can then read.
RUN chmod -R a+rX . && chmod a+x bin/raftwright deploy/* && mkdir -m 1777 /var/lib/raftwright /var/lib/raftwright-backups \
  && ln -s /opt/raftwright/bin/raftwright /opt/raftwright/deploy/health-check /usr/local/bin/ \
  && ln -s raftwright /usr/local/bin/etcd

ENV ETCD_DATA_DIR=/var/lib/raftwright/data \
  ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
  ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:2381
USER 65532:65532
VOLUME /var/lib/raftwright
WORKDIR /var/lib/raftwright
EXPOSE 2379 2380
# The health check does not require a quorum, because a restart would not restore one.
HEALTHCHECK --interval=10s --timeout=10s --start-period=1h --retries=6 CMD ["health-check", "/livez"]
# As in etcd's image, there is no entry point, so a command can begin with "etcd".
CMD ["raftwright", "serve"]
