package webhook

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/redoubtdb/redoubt/internal/crypto/hooksign"
)

// Timeout bounds one request.
const Timeout = 10 * time.Second

// CheckURL returns why a text is no URL of a webhook, without quoting it.
func CheckURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || strings.ContainsAny(text, " \t") {
		return errors.New("it must contain only a URL, such as https://chat.example.com/hooks/abc, with any IPv6 address in brackets")
	}
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return errors.New("the URL contains an invisible character: copy it again")
	}
	if _, err := strconv.ParseUint(cmp.Or(u.Port(), "0"), 10, 16); err != nil {
		return errors.New("the URL's port is above 65535")
	}
	return nil
}

// Verdict says what a failure means for further attempts.
type Verdict int

// The verdicts.
const (
	Unavailable Verdict = iota // the receiver takes no message now
	Failed                     // the receiver has failed on this message, and may take it later
	Refused                    // the receiver will never take this message
)

// Failure says why a message was not delivered.
type Failure struct {
	Verdict Verdict
	Reason  string
}

// client keeps no connection, because messages are rare.
var client = &http.Client{
	Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true},
	// The operator has chosen only the first address.
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// Send makes one attempt. It returns nil if the receiver has accepted the message.
func Send(ctx context.Context, address, secrets string, m Message) *Failure {
	if m.Changes == nil {
		m.Changes = []Change{}
	}
	body, err := json.Marshal(struct {
		Text string `json:"text"`
		Message
	}{m.Text(), m})
	if err != nil {
		return &Failure{Refused, "the message cannot be encoded: " + err.Error()}
	}

	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return &Failure{Refused, "the URL is not valid"}
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", "redoubt")

	signers, err := hooksign.Parse(secrets)
	if err == nil {
		err = signers.Sign(request.Header, m.ID, time.Now(), body)
	}
	if err != nil {
		return &Failure{Refused, err.Error()}
	}

	response, err := client.Do(request)
	if err != nil {
		return &Failure{Unavailable, describeError(err)}
	}
	_ = response.Body.Close() // only the status counts
	return checkStatus(response.StatusCode)
}

func checkStatus(code int) *Failure {
	reason := strings.TrimSpace(fmt.Sprintf("the receiver answered %d %s", code, http.StatusText(code)))
	switch {
	case code/100 == 2:
		return nil
	case code == http.StatusRequestTimeout, code == http.StatusTooManyRequests, code >= http.StatusBadGateway && code <= http.StatusGatewayTimeout:
		return &Failure{Unavailable, reason}
	case code/100 == 5:
		return &Failure{Failed, reason}
	case code/100 == 3:
		return &Failure{Refused, reason + ", and redirects are not followed"}
	}
	return &Failure{Refused, reason}
}

// describeError never uses an error's own text. That has the URL or its host, which is the secret part at some services.
func describeError(err error) string {
	prefix := ""
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "proxyconnect" {
		prefix = "the proxy cannot be used: "
	}

	var errno syscall.Errno
	switch {
	case is[*net.DNSError](err):
		return prefix + "the host name cannot be resolved"
	case errors.Is(err, context.DeadlineExceeded):
		return prefix + fmt.Sprintf("there was no answer within %v", Timeout)
	case errors.As(err, &errno):
		return prefix + errno.Error()
	case is[x509.UnknownAuthorityError](err):
		return prefix + "the certificate is from a CA that this machine does not trust"
	case is[x509.HostnameError](err):
		return prefix + "the certificate is for another host"
	case is[*tls.CertificateVerificationError](err):
		return prefix + "the certificate has expired, or is not valid"
	case errors.Is(err, http.ErrSchemeMismatch), is[tls.RecordHeaderError](err):
		return prefix + "the port does not serve HTTPS"
	}
	return prefix + "the connection ended without an HTTP response, or a proxy refused it"
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
