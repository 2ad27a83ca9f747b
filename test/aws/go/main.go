// Creates a cluster with the AWS SDK for Go, reads a metric, and prints a line for each result.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/cloudwatch"
	metrics "github.com/aws/aws-sdk-go-v2/service/cloudwatch/types"
	"github.com/aws/aws-sdk-go-v2/service/memorydb"
	"github.com/aws/aws-sdk-go-v2/service/memorydb/types"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	key := aws.Credentials{AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY")}
	config := aws.Config{
		Region:       os.Getenv("AWS_REGION"),
		BaseEndpoint: aws.String(os.Getenv("AWS_ENDPOINT_URL")),
		Credentials:  aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil }),
	}
	client, name := memorydb.NewFromConfig(config), aws.String("go")
	describe := &memorydb.DescribeClustersInput{ClusterName: name, ShowShardDetails: aws.Bool(true)}

	_, err := client.DescribeClusters(ctx, describe)
	var response *http.ResponseError
	if !errors.As(err, &response) {
		panic(err)
	}
	fmt.Println("not found:", errors.As(err, new(*types.ClusterNotFoundFault)), response.Response.Header.Get("smithy-protocol"))

	create := &memorydb.CreateClusterInput{ClusterName: name, NodeType: aws.String("db.t4g.small"), ACLName: aws.String("open-access")}
	cluster := *must(client.CreateCluster(ctx, create)).Cluster
	for *cluster.Status == "creating" || *cluster.Status == "updating" {
		time.Sleep(200 * time.Millisecond)
		cluster = must(client.DescribeClusters(ctx, describe)).Clusters[0]
	}
	fmt.Println(*cluster.Status, "with", *cluster.Shards[0].NumberOfNodes, "nodes")

	query := &cloudwatch.GetMetricStatisticsInput{
		Namespace:  aws.String("AWS/MemoryDB"),
		MetricName: aws.String("IsPrimary"),
		Dimensions: []metrics.Dimension{{Name: aws.String("ClusterName"), Value: name}},
		StartTime:  aws.Time(time.Now().Add(-10 * time.Minute)),
		EndTime:    aws.Time(time.Now().Add(time.Minute)),
		Period:     aws.Int32(3600),
		Statistics: []metrics.Statistic{metrics.StatisticMaximum},
	}
	point := must(cloudwatch.NewFromConfig(config).GetMetricStatistics(ctx, query)).Datapoints[0]
	fmt.Printf("IsPrimary: %v, recent: %v\n", *point.Maximum, time.Since(*point.Timestamp).Abs() < time.Hour)
	query.Period = aws.Int32(7)
	_, err = cloudwatch.NewFromConfig(config).GetMetricStatistics(ctx, query)
	fmt.Println("invalid period:", errors.As(err, new(*metrics.InvalidParameterValueException)))
}
