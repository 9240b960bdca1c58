package apicmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

const issuerHelp = `Registers an OpenID Connect issuer, whose tokens users can then accept as passwords.
The control plane fetches its keys at once, and then every five minutes. With
--keys-file, it never contacts the issuer, and you must update the keys yourself.`

// maxIssuerFile is below the API's limit of a request.
const maxIssuerFile = 128 << 10

// NewIssuer returns `redoubt issuer`.
func NewIssuer() *cobra.Command {
	cmd := usage.Group("issuer", "Register the issuers of tokens with which database users log in",
		`Manages OpenID Connect issuers, such as a Kubernetes cluster or a cloud's identity
service. A user that names one logs in with its tokens instead of a password; see
"redoubt user create --help". Changes need the admin role.

`+exit.Help)
	r := &resource.Kind[spec.Issuer, spec.Issuer]{
		Group: "issuer", One: "Issuer", WithArticle: "an issuer", Many: "issuers", About: issuerHelp,
		Resources: func(c *apiclient.Client) *apiclient.Resources[spec.Issuer, spec.Issuer] { return c.Issuers },
		Blank:     func(name string) spec.Issuer { return spec.Issuer{Name: name} },
		Flags: func(f *pflag.FlagSet) {
			f.String("url", "", "the issuer's https URL, exactly as in the claim iss of its tokens")
			f.String("issuer-ca-file", "", "PEM file with the CA of that URL; empty for the system's CAs")
			f.String("keys-file", "", "JSON Web Key Set to use instead of the published one; - reads standard input, and empty fetches the keys")
			resource.MarkNonFields(f, "issuer-ca-file", "keys-file")
			f.String("keep-keys", spec.DefaultKeepKeys, "how long fetched keys stay valid while the issuer is unavailable, from 15m to 30d")
			f.StringToString("tags", nil, "tags, as key=value pairs")
		},
		ExtraFields: readIssuerFiles,
		InEffect:    abbreviateIssuer,
		Facts:       issuerDetails,
		Examples:    []string{"main --url https://oidc.eks.eu-central-1.amazonaws.com/id/EXAMPLE", "main --url https://kubernetes.default.svc.cluster.local --keys-file jwks.json"},
		Change:      "--keep-keys 3d",
		Heads:       []string{"NAME", "URL", "KEYS", "VERSION", "STATUS"},
		Row: func(r *wire.Resource[spec.Issuer]) []string {
			s := readIssuerStatus(r.Status)
			return []string{r.Spec.Name, r.Spec.URL, strconv.Itoa(len(s.KeyIDs)), strconv.FormatInt(r.Version, 10), string(s.Status)}
		},
	}
	cmd.AddCommand(r.Commands()...)
	return cmd
}

func readIssuerFiles(cmd *cobra.Command, fields map[string]any) error {
	if url, given := fields["url"].(string); given {
		fields["url"] = strings.TrimSpace(url)
	}
	for flag, field := range map[string]string{"issuer-ca-file": "ca", "keys-file": "keys"} {
		if !cmd.Flags().Changed(flag) {
			continue
		}
		text, err := readIssuerFile(cmd.InOrStdin(), cmd.Flag(flag).Value.String())
		if err != nil {
			return usage.Errorf(cmd, "--%s: %w", flag, err)
		}
		fields[field] = text
	}

	// Given keys replace the CA, which they make useless.
	if keys, _ := fields["keys"].(string); keys != "" && fields["ca"] == nil {
		fields["ca"] = ""
	}
	return nil
}

// readIssuerFile returns "" for no name.
func readIssuerFile(in io.Reader, name string) (string, error) {
	if name == "" {
		return "", nil
	}
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return "", err
		}
		defer file.Close()
		in = file
	}

	b, err := io.ReadAll(io.LimitReader(in, maxIssuerFile+1))
	if err != nil {
		return "", err
	}
	if len(b) > maxIssuerFile {
		return "", fmt.Errorf("%s has more than %d bytes", name, maxIssuerFile)
	}
	b, err = textfile.Decode(b)
	if err == nil && strings.TrimSpace(string(b)) == "" {
		err = fmt.Errorf("%s is empty", name) // an empty value would remove the setting
	}
	return string(b), err
}

// abbreviateIssuer replaces the long texts, which --json shows.
func abbreviateIssuer(r *wire.Resource[spec.Issuer]) spec.Issuer {
	shown := r.Spec
	if shown.CA != "" {
		shown.CA = output.Plural(strings.Count(shown.CA, "BEGIN CERTIFICATE"), "certificate", "certificates")
	}
	if shown.Keys != "" {
		shown.Keys, shown.KeepKeys = "given, not fetched", ""
	}
	return shown
}

func readIssuerStatus(status json.RawMessage) (s spec.IssuerStatus) {
	_ = json.Unmarshal(status, &s) // skip fields that a newer control plane encodes differently
	return s
}

func issuerDetails(status json.RawMessage) [][2]string {
	s := readIssuerStatus(status)
	facts := [][2]string{{"status", string(s.Status)}, {"key ids", printable.Line(cmp.Or(strings.Join(s.KeyIDs, ", "), "none"))}}
	if !s.Fetched.IsZero() {
		facts = append(facts, [2]string{"keys fetched", output.Time(s.Fetched)}, [2]string{"keys expire", output.Time(s.Expires)})
	}
	if s.Error != "" {
		facts = append(facts, [2]string{"error", printable.Line(s.Error)})
	}
	return facts
}

// addTokenFlags adds the flags of a user that logs in with tokens.
func addTokenFlags(f *pflag.FlagSet) {
	f.String("issuer", "", "log in with the tokens of this registered issuer instead of a password")
	f.String("audience", "", "with --issuer: the claim aud that tokens must have")
	f.String("subject", "", "with --issuer: the claim sub that tokens must have; * matches any text")
	f.StringToString("claims", nil, "with --issuer: further claims, as name=value; in an update, an empty value removes one")
}

// readUserFields completes what the flags of a user say.
func readUserFields(cmd *cobra.Command, fields map[string]any) error {
	issuer, _ := fields["issuer"].(string)
	switch {
	case fields["authentication"] != nil:
	case issuer != "":
		fields["authentication"] = spec.ByToken
	case cmd.Name() == "create" && (fields["audience"] != nil || fields["subject"] != nil || fields["claims"] != nil):
		return usage.Errorf(cmd, "--audience, --subject and --claims need --issuer")
	}
	if given, ok := fields["claims"].(map[string]string); ok && cmd.Name() == "update" {
		claims := map[string]any{}
		for name, value := range given {
			claims[name] = value
			if value == "" {
				claims[name] = nil // as in a PATCH
			}
		}
		fields["claims"] = claims
	}
	return readPasswords(cmd, fields)
}
