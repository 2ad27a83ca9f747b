# A Holdfast cluster with a user and a snapshot, managed by the unmodified AWS provider.
# docs/how-to/aws-tools.md explains how to get the endpoint and the credentials.

terraform {
  required_providers {
    aws = {
      source  = "registry.terraform.io/hashicorp/aws"
      version = "~> 6.0"
    }
  }
}

variable "endpoint" {
  description = "The URL of the Holdfast gateway."
  type        = string
}

variable "password" {
  description = "The password of the user orders-app, with 16 to 128 characters."
  type        = string
  sensitive   = true
}

variable "shards" {
  default = 1
}

variable "replicas" {
  default = 1
}

variable "eviction_policy" {
  default = "noeviction"
}

provider "aws" {
  region                  = "us-east-1"
  skip_metadata_api_check = true

  endpoints {
    iam      = var.endpoint
    memorydb = var.endpoint
    sts      = var.endpoint
  }
}

resource "aws_memorydb_subnet_group" "orders" {
  name       = "orders"
  subnet_ids = ["subnet-abc123", "subnet-def456", "subnet-ghi789"]
}

resource "aws_memorydb_parameter_group" "orders" {
  name   = "orders"
  family = "memorydb_redis7"

  parameter {
    name  = "maxmemory-policy"
    value = var.eviction_policy
  }
}

resource "aws_memorydb_user" "orders" {
  user_name     = "orders-app"
  access_string = "on ~order:* +@all"

  authentication_mode {
    type      = "password"
    passwords = [var.password]
  }
}

resource "aws_memorydb_acl" "orders" {
  name       = "orders"
  user_names = [aws_memorydb_user.orders.id, "default"]
}

resource "aws_memorydb_cluster" "orders" {
  name                     = "orders"
  engine_version           = "7.0"
  node_type                = "db.r6g.large"
  num_shards               = var.shards
  num_replicas_per_shard   = var.replicas
  acl_name                 = aws_memorydb_acl.orders.id
  parameter_group_name     = aws_memorydb_parameter_group.orders.id
  subnet_group_name        = aws_memorydb_subnet_group.orders.id
  security_group_ids       = ["sg-memorydb123"]
  maintenance_window       = "sat:02:00-sat:04:00"
  snapshot_window          = "00:30-01:30"
  snapshot_retention_limit = 3
  tags                     = { "Cost Center" = "retail" }
}

resource "aws_memorydb_snapshot" "initial" {
  name         = "orders-initial"
  cluster_name = aws_memorydb_cluster.orders.id
}

output "endpoint" {
  value = aws_memorydb_cluster.orders.cluster_endpoint[0]
}
