# One image for the operator and the nodes. Works with a read-only root file system and as any user.
FROM node:26-bookworm-slim AS packages
WORKDIR /holdfast
COPY package.json package-lock.json ./
# Source maps and type declarations are never loaded, and make up about half of the packages.
RUN npm ci --omit=dev --omit=optional --no-audit --no-fund \
    && find node_modules -type f \( -name '*.map' -o -name '*.d.ts' -o -name '*.d.[cm]ts' \) -delete

# The bundled JavaScript starts in less than two thirds of the time of the sources. This stage also compiles the native
# I/O module and, unless the checkout has them, the Lua interpreter and the vector kernel, which take a minute.
FROM node:26-bookworm-slim AS programs
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends gcc libc6-dev \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /holdfast
COPY package.json package-lock.json ./
RUN npm ci --no-audit --no-fund
COPY rolldown.config.ts tsconfig.json ./
COPY tools ./tools
COPY src ./src
RUN node tools/build/native/main.ts --required
# No pod serves the console, so its page is not built.
RUN npm run build:programs

FROM node:26-bookworm-slim
LABEL org.opencontainers.image.title="Holdfast" \
      org.opencontainers.image.description="A Redis-compatible durable in-memory database for Kubernetes" \
      org.opencontainers.image.licenses="Apache-2.0"
ENV NODE_ENV=production NODE_COMPILE_CACHE=/holdfast/.compile-cache
# Use mmap for buffers of 1 MiB or more, so that freeing them returns the memory to the system. By default, glibc takes
# even 16 MiB chunks from its heap once the first has been freed, and returns memory only from the end of the heap.
ENV MALLOC_MMAP_THRESHOLD_=1048576 MALLOC_TRIM_THRESHOLD_=16777216
# Request huge pages if the kernel offers them (`madvise`, the usual setting), so that key lookups cause fewer TLB
# misses. Holdfast never forks, so it avoids the copy-on-write cost that makes huge pages harmful to other databases.
ENV GLIBC_TUNABLES=glibc.malloc.hugetlb=1
# redis-cli, for inspecting a member with `kubectl exec`, and tini, for the entry point.
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends redis-tools tini \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /holdfast
COPY --from=packages /holdfast/node_modules ./node_modules
COPY package.json LICENSE ./
COPY --from=programs /holdfast/dist ./dist
# After a rollback, the operator of 0.3.0 starts the programs of this image by these paths.
RUN mkdir -p src/backup/archiver src/gateway src/node src/operator src/replicator .compile-cache \
    && ln -s ../../../dist/backup/archiver/main.js src/backup/archiver/main.ts \
    && ln -s ../../dist/backup/main.js src/backup/main.ts \
    && ln -s ../../dist/gateway/main.js src/gateway/main.ts \
    && ln -s ../../dist/node/main.js src/node/main.ts \
    && ln -s ../../dist/operator/main.js src/operator/main.ts \
    && ln -s ../../dist/replicator/main.js src/replicator/main.ts \
    && chown 1000:1000 .compile-cache
USER 1000:1000
# The build fails unless the image's Node can load the native I/O module.
RUN node -e "process.dlopen({ exports: {} }, '/holdfast/dist/node/io/native/io.node', os.constants.dlopen.RTLD_NOW)"
# Fills the compile cache, which halves the startup time. At run time the cache is read-only and used only by this user.
RUN node dist/node/main.js --help >/dev/null && node dist/operator/main.js --version
# The kernel drops a signal for which PID 1 has no handler, so a program that is still starting would miss SIGTERM. tini
# forwards signals and returns node's exit status. `-s` avoids its warning in a pod that shares its process namespace.
ENTRYPOINT ["tini", "-s", "--", "node"]
CMD ["/holdfast/dist/operator/main.js"]
