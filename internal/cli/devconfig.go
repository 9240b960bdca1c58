package cli

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/internal/config/redisconf"
)

// devDirectives are the flags of a node that dev takes from a redis.conf.
var devDirectives = []string{
	"requirepass", "aclfile", "acl-pubsub-default", "protected-mode", "enable-debug-command", "databases",
	"maxclients", "maxmemory", "maxmemory-policy", "maxmemory-clients", "replica-fresh-reads", "listen",
	"tls-port", "tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-auth-clients", "tls-protocols", "tls-ciphers",
}

// devRedisConf reads a redis.conf as a node does, and gives dev's nodes its settings. Flags go before it.
// It returns the file's requirepass too.
func devRedisConf(cmd *cobra.Command, path string, c *dev.Config) (conf redisConf, password string, _ error) {
	if path == "" {
		return conf, "", nil
	}
	settings, err := readConfig(path)
	file, ok := errors.AsType[*redisConfError](err)
	switch {
	case err != nil:
	case len(settings) == 0:
		err = fmt.Errorf("%s has no settings: it is empty, or all comments; leave --config out if that is meant", path)
	default:
		err = errors.New("dev takes a redis.conf, and its own settings as flags")
	}
	if !ok {
		return conf, "", usagef(cmd, "--config: %w", err)
	}
	var o nodeOptions
	asNode := &cobra.Command{Use: cmd.CommandPath()}
	o.addFlags(asNode.Flags())
	src, given := newSources(asNode.Flags()), cmd.Flags().Changed
	for _, name := range src.flags {
		if !slices.Contains(devDirectives, name) || name == "listen" && given("bind") && given("port") {
			src.from[name] = fromFlag
		}
	}
	err = src.fromRedisConf(asNode, file)
	for i, v := range src.redis.verdicts {
		if v.Outcome == redisconf.Applied && v.Name != "dir" && given(v.Name) {
			src.redis.verdicts[i].Outcome, src.redis.verdicts[i].Why = redisconf.Ignored, "--"+v.Name+" is given"
		}
	}
	if err != nil {
		return src.redis, "", err
	}
	o.redis = src.redis
	if err := errors.Join(o.redis.directives.Check(o.aclFile != ""), o.configureDev(c, given)); err != nil {
		return o.redis, "", usagef(cmd, "%s: %w", path, err)
	}
	return o.redis, o.requirePass, nil
}

func (o *nodeOptions) configureDev(c *dev.Config, given func(flag string) bool) error {
	if given(databasesFlag) {
		o.databases = c.Settings.Databases
	}
	c.Settings = dev.Settings{
		ACLFile: o.aclFile, ACLPubSubDefault: o.pubSubDefault, ProtectedMode: o.protectedMode, Databases: o.databases, MaxClients: o.maxClients,
		MaxMemory: o.maxMemory, MaxMemoryPolicy: o.maxMemoryPolicy, MaxMemoryClients: o.maxMemoryClients,
		ReplicaFreshReads: o.freshReads, Directives: o.redis.directives,
	}
	host, port, err := net.SplitHostPort(o.listen)
	if err != nil {
		return err
	}
	if host == "localhost" {
		host = "127.0.0.1"
	}
	if !given("bind") {
		c.Bind = host
	}
	if !given("requirepass") {
		c.RequirePass = o.requirePass
	}
	if !given("enable-debug-command") {
		c.EnableDebugCommand = o.debugCommand
	}
	if o.tls.port != 0 && !given("tls") {
		c.TLS, c.Settings.TLSFiles = true, &o.tls.files
	}
	if o.tls.port != 0 && !given("tls-port") {
		c.TLSPort = o.tls.port
	}
	if given("port") {
		return nil
	}
	if c.Port, err = strconv.Atoi(port); err == nil && c.Port == 0 {
		err = errors.New("port 0: dev always has a port without TLS; give --port to accept that, or use redoubt node")
	}
	return err
}
