package config

import "slices"

// devOptions are the flags that only "redoubt dev" has. They are a namespace of their own: port, bind and
// tls-port here are not the node settings of those names.
var devOptions = []*Setting{
	{Name: "dir", Kind: file, Default: "./redoubt-data", Help: "data directory"},
	{Name: "port", Kind: port, Default: "6379", Help: "port of the first node; replicas use the following ports"},
	{Name: "replicas", Kind: Integer(0, 5), Default: "1", Help: "number of replicas"},
	{Name: "tls", Kind: Switch, Default: "no", Help: "also serve TLS, with certificates generated in the data directory"},
	{Name: "tls-port", Kind: port, Default: "7379", Help: "TLS port of the first node; replicas use the following ports; 0 picks free ports"},
	{Name: "primary-port", Kind: port, DefaultNote: "6400, if it is free and --port is not given",
		Help: "port for applications, which follows the primary through failovers; 0 disables it"},
	{Name: "reader-port", Kind: port, DefaultNote: "6401, if it is free and --port is not given",
		Help: "port that sends clients to a replica; 0 disables it"},
	{Name: "sentinel-port", Kind: port, Default: "0", Help: "Redis Sentinel port of the first node; replicas use the following ports; 0 disables it"},
	{Name: "s3-port", Kind: port, Default: "9000", Help: "port of the S3 endpoint"},
	{Name: "metrics-port", Kind: port, Default: "0", Help: "port for /metrics and /healthz; 0 disables it"},
	{Name: "api-port", Kind: port, Default: "8443", Help: "port of the control plane's API, on 127.0.0.1; 0 disables the control plane"},
	{Name: "node-ports", Kind: textOf("first-last"), Default: "6500-6559",
		Help: "port range on 127.0.0.1 for the nodes of clusters that the control plane creates"},
	{Name: "bind", Kind: textOf("IP address"), Default: "127.0.0.1", Help: "address to listen on"},
}

// DevFlags returns the settings that are flags of "redoubt dev", with the defaults that they have there: first its
// own, then those that it passes on to its nodes.
func DevFlags() []*Setting {
	flags := slices.Clone(devOptions)
	for s := range In(DevFlag) {
		if s.DevDefault != "" {
			s = new(*s)
			s.Default = s.DevDefault
		}
		flags = append(flags, s)
	}
	return flags
}
