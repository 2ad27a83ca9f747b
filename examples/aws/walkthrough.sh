#!/bin/sh
# Manages a Holdfast cluster with the AWS CLI. docs/how-to/aws-tools.md explains how to get the AWS_* variables.
# Usage: PASSWORD=… sh walkthrough.sh [create] [change] [metrics] [restore] [delete]
# Without arguments, it runs all steps except delete.
set -eu
: "${AWS_ENDPOINT_URL:?must name the Holdfast gateway}"

# Older versions of the CLI ignore AWS_ENDPOINT_URL, so every command passes it.
memorydb() { AWS_PAGER='' aws --endpoint-url "$AWS_ENDPOINT_URL" --output text memorydb "$@"; }

# await EXPECTED ARGUMENT…: repeats a command until it prints EXPECTED. The MemoryDB API has no waiters.
await() {
  expected=$1
  shift
  for _ in $(seq 300); do
    state=$(memorydb "$@")
    [ "$state" != "$expected" ] || return 0
    case "$state" in *failed) break ;; esac
    sleep 3
  done
  echo "$*: expected $expected, found $state" >&2
  return 1
}

await_cluster() {
  await available describe-clusters --cluster-name "$1" --query 'Clusters[0].Status'
  memorydb describe-clusters --cluster-name "$1" \
    --query 'Clusters[0].[Name, Status, NumberOfShards, NodeType, ClusterEndpoint.Address, ClusterEndpoint.Port]'
}

create_cluster() {
  memorydb create-cluster --node-type db.r6g.large --num-shards 3 --num-replicas-per-shard 1 --tls-enabled \
    --acl-name shop-users --subnet-group-name shop-zones --security-group-ids sg-memorydb123 --query Cluster.ARN "$@"
}

step_create() {
  : "${PASSWORD:?must have 16 to 128 letters and digits}"
  memorydb create-subnet-group --subnet-group-name shop-zones --description 'Three zones' \
    --subnet-ids subnet-abc123 subnet-def456 subnet-ghi789 --query SubnetGroup.ARN
  memorydb create-parameter-group --parameter-group-name shop-parameters --family memorydb_redis7 \
    --query ParameterGroup.ARN
  memorydb create-user --user-name app --access-string 'on ~* +@all' \
    --authentication-mode "Type=password,Passwords=$PASSWORD" --query User.ARN
  memorydb create-acl --acl-name shop-users --user-names app default --query ACL.ARN
  create_cluster --cluster-name shop --engine-version 7.0 --parameter-group-name shop-parameters \
    --snapshot-retention-limit 7 --snapshot-window 03:00-04:00 --maintenance-window sun:05:00-sun:06:00
  await_cluster shop
}

# Holdfast accepts a change while the previous one is still in progress.
step_change() {
  memorydb update-parameter-group --parameter-group-name shop-parameters --query ParameterGroup.Name \
    --parameter-name-values ParameterName=maxmemory-policy,ParameterValue=volatile-ttl
  memorydb update-cluster --cluster-name shop --shard-configuration ShardCount=5 --query Cluster.Status
  memorydb update-cluster --cluster-name shop --node-type db.r6g.xlarge --query Cluster.Status
  memorydb update-cluster --cluster-name shop --replica-configuration ReplicaCount=2 --query Cluster.Status
  await_cluster shop
}

step_metrics() {
  now=$(date +%s)
  for metric in DatabaseMemoryUsagePercentage PrimaryLinkHealthStatus; do
    AWS_PAGER='' aws --endpoint-url "$AWS_ENDPOINT_URL" --output text cloudwatch get-metric-statistics \
      --namespace AWS/MemoryDB --metric-name "$metric" --dimensions Name=ClusterName,Value=shop \
      --start-time $((now - 3600)) --end-time $((now + 60)) --period 60 --statistics Average Maximum \
      --query "Datapoints[].['$metric', Timestamp, Average, Maximum]"
  done
}

step_restore() {
  memorydb create-snapshot --cluster-name shop --snapshot-name shop-backup --query Snapshot.ARN
  create_cluster --cluster-name shop-restored --snapshot-name shop-backup
  await_cluster shop-restored
}

step_delete() {
  memorydb delete-cluster --cluster-name shop-restored --query Cluster.Status
  memorydb delete-cluster --cluster-name shop --query Cluster.Status
  await 0 describe-clusters --query "length(Clusters[?ACLName == 'shop-users'])"
  memorydb delete-snapshot --snapshot-name shop-backup --query Snapshot.Status
  memorydb delete-acl --acl-name shop-users --query ACL.Status
  memorydb delete-user --user-name app --query User.Status
  memorydb delete-parameter-group --parameter-group-name shop-parameters --query ParameterGroup.Name
  memorydb delete-subnet-group --subnet-group-name shop-zones --query SubnetGroup.Name
}

[ $# -gt 0 ] || set -- create change metrics restore
for step; do "step_$step"; done
