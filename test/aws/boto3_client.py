"""Creates a cluster with boto3, and prints a line for each expected result."""

import os
import time

import boto3

session = boto3.Session()
memorydb, cloudwatch = (
    session.client(name, endpoint_url=os.environ["AWS_ENDPOINT_URL"]) for name in ("memorydb", "cloudwatch")
)
print(session.get_credentials().method)
try:
    memorydb.describe_clusters(ClusterName="python")
except memorydb.exceptions.ClusterNotFoundFault:
    print("not found")
cluster = memorydb.create_cluster(ClusterName="python", NodeType="db.t4g.small", ACLName="open-access")["Cluster"]
while cluster["Status"] in ("creating", "updating"):
    time.sleep(0.2)
    [cluster] = memorydb.describe_clusters(ClusterName="python")["Clusters"]
print(cluster["Status"])
try:
    cloudwatch.get_metric_statistics(
        Namespace="AWS/MemoryDB", MetricName="CurrItems", StartTime=0, EndTime=60, Period=7, Statistics=["Sum"]
    )
except cloudwatch.exceptions.InvalidParameterValueException:
    print("invalid period")
