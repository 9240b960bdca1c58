// Package storeaccess lets each EC2 host reach the objects of the clusters that are placed
// on it, and no others.
//
// All hosts have one IAM role, which may do nothing in the bucket but by way of one S3 access
// point. The control plane keeps that access point's policy equal to the assignments: AWS names
// the session of an instance's role by the instance's id, which the instance cannot choose, and
// that id is the host's. What the policy can grant at most is for the bucket's own to say.
//
// Temporary keys for each cluster would do the same, but those of a role that a role has assumed
// last an hour, and clusters must go on while the control plane is away. A policy stays, and
// there is no secret to deliver.
package storeaccess

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// MaxPolicy is how many bytes AWS takes as the policy of an access point.
const MaxPolicy = 20 << 10

var (
	pointARN = regexp.MustCompile(`^arn:[a-z-]+:s3:([a-z0-9-]+):(\d{12}):accesspoint/([a-z0-9-]+)$`)
	roleARN  = regexp.MustCompile(`^arn:[a-z-]+:iam::\d{12}:role/[\w+=,.@/-]+$`)
)

// Point is an access point, those who come by it, and where the clusters are behind it.
type Point struct {
	arn, region, account, name string
	role                       string
	prefix                     string // "" or with a slash at its end
}

// ParsePoint takes the ARNs of an access point and of the hosts' role, and the store as
// s3://bucket/prefix.
func ParsePoint(arn, role, store string) (Point, error) {
	parts := pointARN.FindStringSubmatch(arn)
	u, err := url.Parse(store)
	switch {
	case parts == nil:
		return Point{}, fmt.Errorf("%q is not of the form arn:aws:s3:REGION:ACCOUNT:accesspoint/NAME", arn)
	case !roleARN.MatchString(role):
		return Point{}, fmt.Errorf("%q is not of the form arn:aws:iam::ACCOUNT:role/NAME", role)
	case err != nil || u.Scheme != "s3":
		return Point{}, fmt.Errorf("%q is not of the form s3://bucket/prefix", store)
	case strings.ContainsAny(u.Path, "*?$"):
		return Point{}, errors.New("the store's prefix contains *, ? or $, which are special characters in a policy")
	}
	prefix := strings.TrimPrefix(strings.Trim(u.Path, "/")+"/", "/")
	return Point{arn: arn, region: parts[1], account: parts[2], name: parts[3], role: role, prefix: prefix}, nil
}

// Placement is the clusters that have a node on a host, by host.
type Placement map[string][]string

type statement struct {
	Effect    string
	Principal map[string]string
	Action    []string
	Resource  []string
	Condition map[string]map[string][]string `json:",omitempty"`
}

// Policy is the access point's for a placement, and the same text for the same one. A name
// that is none gets nothing: it might be a pattern.
func (p Point) Policy(placed Placement) string {
	hosts := map[string]string{"AWS": p.role}
	// A policy must say something while nothing is placed, too.
	all := []statement{{Effect: "Deny", Principal: hosts, Action: []string{"s3:DeleteObject"}, Resource: []string{p.arn + "/object/*"}}}
	for _, host := range slices.Sorted(maps.Keys(placed)) {
		var folders, objects []string
		for _, cluster := range slices.Compact(slices.Sorted(slices.Values(placed[host]))) {
			if etcdfence.CheckName(cluster) == nil {
				folder := p.prefix + cluster + "/*"
				folders, objects = append(folders, folder), append(objects, p.arn+"/object/"+folder)
			}
		}
		if len(folders) == 0 || etcdfence.CheckName(host) != nil {
			continue
		}
		session := []string{"*:" + host} // the role's id comes first
		all = append(all, statement{
			Effect: "Allow", Principal: hosts, Action: []string{"s3:GetObject", "s3:PutObject", "s3:AbortMultipartUpload"}, Resource: objects,
			Condition: map[string]map[string][]string{"StringLike": {"aws:userid": session}},
		}, statement{
			Effect: "Allow", Principal: hosts, Action: []string{"s3:ListBucket"}, Resource: []string{p.arn},
			Condition: map[string]map[string][]string{"StringLike": {"aws:userid": session, "s3:prefix": folders}},
		})
	}
	b, _ := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": all}) // strings always marshal
	return string(b)
}
