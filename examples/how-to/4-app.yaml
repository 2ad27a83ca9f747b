# An application with everything that it needs to connect: the endpoint, the CA that verifies the cluster, and the
# password of its user. It counts its HTTP requests in the cluster. Use your own image and command; client.py and
# client.mjs have the timeouts for production. This image includes redis-cli, so you can also test the connection:
#   kubectl exec deploy/my-app -- sh -c 'REDISCLI_AUTH=$PASSWORD redis-cli -c -h $HOST --tls --cacert /ca/ca.crt --user app-user ping'
apiVersion: apps/v1
kind: Deployment
metadata:
  name: my-app
spec:
  selector:
    matchLabels: {app: my-app}
  template:
    metadata:
      labels: {app: my-app}
    spec:
      containers:
      - name: my-app
        image: holdfast:dev
        command:
        - node
        - --eval
        - |
          const { Cluster } = require('ioredis');
          const tls = { ca: fs.readFileSync('/ca/ca.crt') };
          const client = new Cluster([{ host: process.env.HOST, port: 6379 }], {
            redisOptions: { username: 'app-user', password: process.env.PASSWORD, tls },
          });
          http.createServer((_, response) => client.incr('visits').then(
            (count) => response.end(`visit ${count}\n`),
            (error) => response.writeHead(503).end(error.message),
          )).listen(8080);
          process.on('SIGTERM', () => process.exit());
        readinessProbe:
          tcpSocket: {port: 8080}
        resources:
          requests: {cpu: 250m} # keeps starting members on the same node from starving the application
        env:
        - name: HOST
          valueFrom:
            secretKeyRef: {name: my-memorydb-cluster-connection, key: host}
        - name: PASSWORD
          valueFrom:
            secretKeyRef: {name: app-user-password, key: password}
        volumeMounts:
        - {name: ca, mountPath: /ca, readOnly: true}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      volumes:
      - name: ca
        configMap: {name: my-memorydb-cluster-ca}
