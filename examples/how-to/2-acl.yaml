# The users that can connect. `default` is disabled because no User has that name, so clients must authenticate.
# (A `default` user without a password would let clients bypass the password of app-user.)
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata:
  name: my-app-acl
spec:
  userNames:
  - app-user
  - default
