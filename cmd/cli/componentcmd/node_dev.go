package componentcmd

import (
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/config/redisconf"
)

// ReadDevConfig reads a redis.conf as a node does, and gives dev's nodes its settings. Flags override the file.
// It returns the file's requirepass too.
func ReadDevConfig(cmd *cobra.Command, path string, c *dev.Config) (conf flags.RedisConf, password string, _ error) {
	if path == "" {
		return conf, "", nil
	}
	settings, err := flags.ReadConfig(path)
	file, ok := errors.AsType[*flags.RedisConfError](err)
	switch {
	case err != nil:
	case len(settings) == 0:
		err = fmt.Errorf("%s has no settings: it is empty or has only comments; omit --config if that is intended", path)
	default:
		err = errors.New("dev takes a redis.conf, and its own settings as flags")
	}
	if !ok {
		return conf, "", usage.Errorf(cmd, "--config: %w", err)
	}
	var o nodeOptions
	asNode := &cobra.Command{Use: cmd.CommandPath()}
	o.addFlags(asNode.Flags())
	src, given := flags.NewSources(asNode.Flags()), cmd.Flags().Changed
	for _, name := range src.Names {
		if !config.Lookup(name).In(config.DevConf) || name == "listen" && given("bind") && given("port") {
			src.From[name] = flags.FromFlag
		}
	}
	err = src.FromRedisConf(asNode, file)
	for i, v := range src.Redis.Verdicts {
		if v.Outcome == redisconf.Applied && v.Name != "dir" && given(v.Name) {
			src.Redis.Verdicts[i].Outcome, src.Redis.Verdicts[i].Why = redisconf.Ignored, "--"+v.Name+" is given"
		}
	}
	if err != nil {
		return src.Redis, "", err
	}
	o.redis = src.Redis
	if err := errors.Join(o.redis.Directives.Check(o.cfg.ACLFile != ""), o.configureDev(c, given)); err != nil {
		return o.redis, "", usage.Errorf(cmd, "%s: %w", path, err)
	}
	return o.redis, o.cfg.RequirePass, nil
}

// configureDev copies the settings of a redis.conf to dev's configuration, except those that were given as flags.
func (o *nodeOptions) configureDev(c *dev.Config, given func(flag string) bool) error {
	from, to := config.FieldsOf(&o.cfg), c.Fields()
	for name := range from {
		if config.Lookup(name).In(config.DevConf) && !given(name) {
			to.Copy(name, from)
		}
	}
	c.Settings.Directives = o.redis.Directives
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
