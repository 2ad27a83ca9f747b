# A user that can run every command on every key. Its password (16 to 128 bytes) is in a Secret. To generate one:
#   kubectl create secret generic app-user-password --from-literal=password="$(openssl rand -hex 24)"
apiVersion: v1
kind: Secret
metadata:
  name: app-user-password
stringData:
  password: change-me-to-something-long
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata:
  name: app-user
spec:
  accessString: "on ~* +@all"
  authenticationMode:
    type: password
    passwords:
    - name: app-user-password
      key: password
