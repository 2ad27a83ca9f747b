# One image for the operator and the nodes. Works with a read-only root file system and as any user.
FROM node:24-bookworm-slim AS packages
WORKDIR /holdfast
COPY package.json package-lock.json ./
# The base has Node, so the optional packages that bring one are left out.
RUN npm ci --omit=dev --omit=optional --no-audit --no-fund

# A few files of JavaScript start in less than two thirds of the time of the sources. The interpreter of scripts is
# compiled here, which takes a minute, unless the checkout has it already.
FROM node:24-bookworm-slim AS programs
WORKDIR /holdfast
COPY package.json package-lock.json ./
RUN npm ci --no-audit --no-fund
COPY rolldown.config.ts tsconfig.json ./
COPY tools ./tools
COPY src ./src
RUN npm run build

FROM node:24-bookworm-slim
LABEL org.opencontainers.image.title="Holdfast" \
      org.opencontainers.image.description="A Redis-compatible durable in-memory database for Kubernetes" \
      org.opencontainers.image.licenses="Apache-2.0"
ENV NODE_ENV=production NODE_COMPILE_CACHE=/holdfast/.compile-cache
# Buffers of 1 MiB and more are mapped, so they go back to the system when they are freed. By itself glibc takes
# even chunks of 16 MiB from its heap after the first one was freed, and hands back only what is at the heap's end.
ENV MALLOC_MMAP_THRESHOLD_=1048576 MALLOC_TRIM_THRESHOLD_=16777216
# Asks for huge pages where the kernel gives them on request (`madvise`, the usual setting): a key is found with fewer
# misses. Nothing forks here, so what makes them harmful to other databases does not happen.
ENV GLIBC_TUNABLES=glibc.malloc.hugetlb=1
# redis-cli, for whoever looks into a member with `kubectl exec`.
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends redis-tools \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /holdfast
COPY --from=packages /holdfast/node_modules ./node_modules
COPY package.json LICENSE ./
COPY --from=programs /holdfast/dist ./dist
# By these names clusters and the chart start the programs.
RUN mkdir -p src/backup src/node src/operator .compile-cache \
    && ln -s ../../dist/backup/main.js src/backup/main.ts \
    && ln -s ../../dist/node/main.js src/node/main.ts \
    && ln -s ../../dist/operator/main.js src/operator/main.ts \
    && chown 1000:1000 .compile-cache
USER 1000:1000
# Fills the compile cache, which halves the start of a process; it is only read later, and by this user alone.
RUN node src/node/main.ts --help >/dev/null && node src/operator/main.ts --version
# node itself is process 1: signals reach it, and nothing else runs.
ENTRYPOINT ["node"]
CMD ["/holdfast/src/operator/main.ts"]
