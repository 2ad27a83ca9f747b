# Replaces node:26-bookworm-slim on a machine without an image registry, such as the lab's, which has only this base.
FROM node:24-bookworm-slim
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends libatomic1 \
 && package=node-linux-$(node -p process.arch) \
 && npm install --prefix /tmp/node --cache /tmp/node/cache --ignore-scripts --no-audit --no-fund "$package@26" \
 && mv "/tmp/node/node_modules/$package/bin/node" /usr/local/bin/node \
 && rm -rf /usr/local/include/node \
 && mv "/tmp/node/node_modules/$package/include/node" /usr/local/include/node \
 && rm -rf /tmp/node /var/lib/apt/lists/* \
 && node --version | grep '^v26\.'
