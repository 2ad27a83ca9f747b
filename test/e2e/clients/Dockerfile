# The client image of the e2e tests: redis-cli, redis-py, ioredis and node-redis, the programs that record acknowledged
# writes, and the applications from test/wire that have no cluster support.
FROM node:26-bookworm-slim
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends python3 python3-pip redis-tools \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /clients
COPY python/requirements.txt python/
RUN pip3 install --break-system-packages --no-cache-dir -r python/requirements.txt
RUN npm install --no-audit --no-fund --loglevel=error \
  ioredis@6.2.0 redis@6.4.0 bullmq@6.9.14 connect-redis@11.0.0 express-session@1.19.0
COPY . ./
# By default, Python parses all system CAs for each connection. The tests use none of them.
ENV SSL_CERT_FILE=/dev/null
USER 1000:1000
ENTRYPOINT ["node"]
