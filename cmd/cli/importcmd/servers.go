package importcmd

import (
	"cmp"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
	"github.com/redoubtdb/redoubt/jobs/importer"
)

// ServerOptions holds the credentials and certificates for one side of an import.
type ServerOptions struct {
	side               string // "from" or "to", with which the flags' names begin
	user, passwordFile string
	tls                tlsfiles.Client
}

// AddServerFlags adds the flags whose names start with side. whom names the server in their help.
func AddServerFlags(set *pflag.FlagSet, side, whom string) *ServerOptions {
	o := &ServerOptions{side: side, tls: tlsfiles.Client{CAFlag: "--" + side + "-ca", CertFlag: "--" + side + "-cert"}}
	set.StringVar(&o.user, side+"-user", "", "username for "+whom)
	set.StringVar(&o.passwordFile, side+"-password-file", "", "file with the password for "+whom+" (default: "+flags.EnvName(side+"-password")+")")
	set.StringVar(&o.tls.CAFile, side+"-ca", "", "CA file for verifying the certificate of "+whom+" (default: the system's CAs)")
	set.StringVar(&o.tls.CertFile, side+"-cert", "", "client certificate file for "+whom)
	set.StringVar(&o.tls.KeyFile, side+"-key", "", "private key file for that certificate")
	return o
}

// Server returns the server at a URL. Credentials in the URL override the flags.
func (o *ServerOptions) Server(cmd *cobra.Command, url string) (importer.Server, error) {
	s, err := importer.ParseURL(url)
	if err != nil {
		return s, usage.Errorf(cmd, "--%s: %w", o.side, err)
	}
	if s.TLS == nil && o.wantsTLS() {
		return s, usage.Errorf(cmd, "--%s must begin with rediss:// when %s or %s is given", o.side, o.tls.CAFlag, o.tls.CertFlag)
	}
	err = o.complete(cmd, &s)
	return s, err
}

func (o *ServerOptions) wantsTLS() bool { return o.tls.CAFile+o.tls.CertFile != "" }

func (o *ServerOptions) complete(cmd *cobra.Command, s *importer.Server) error {
	if (o.tls.CertFile == "") != (o.tls.KeyFile == "") {
		return usage.Errorf(cmd, "--%s-cert and --%[1]s-key go together", o.side)
	}
	config, err := o.tls.Config()
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	if s.TLS != nil {
		s.TLS = config
	}
	password := os.Getenv(flags.EnvName(o.side + "-password"))
	if o.passwordFile != "" {
		if password, err = textfile.ReadPassword(o.passwordFile); err != nil {
			return usage.Errorf(cmd, "--%s-password-file: %w", o.side, err)
		}
	}
	s.User, s.Password = cmp.Or(s.User, o.user), cmp.Or(s.Password, password)
	return nil
}
