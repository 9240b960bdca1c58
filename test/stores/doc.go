// Package stores starts what Redoubt keeps its data in, for tests and for the bench program: a
// cluster of etcd and an S3 server (versitygw). Package testenv has how programs are started and
// ended; this one adds the clients of both, which programs that link it pay for.
package stores
