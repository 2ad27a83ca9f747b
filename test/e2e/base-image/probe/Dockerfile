# This build fails if the base image is not available.
FROM node:26-bookworm-slim
