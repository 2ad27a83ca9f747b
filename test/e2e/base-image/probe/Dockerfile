# This build fails if the base image is not available, or lacks the headers for the native I/O module.
FROM node:26-bookworm-slim
RUN test -e /usr/local/include/node/node_api.h
