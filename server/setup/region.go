package setup

import (
	"context"
	"os"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

// findRegion completes the settings of a bucket at AWS with the region of this user's AWS configuration, or else of
// this EC2 instance. The service and the other machines may have neither. They do receive the environment's region.
func findRegion(ctx context.Context, s *home.Shared) error {
	if service := storeurl.ServiceOf(s.Store); service == storeurl.Google || service == storeurl.Azure {
		return nil
	}
	if s.Region != "" || s.StoreEndpoint != "" || os.Getenv("AWS_REGION") != "" || os.Getenv("AWS_DEFAULT_REGION") != "" {
		return nil
	}
	cfg, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithEC2IMDSRegion())
	if err != nil {
		return roster.Refusef("cannot find the bucket's region: add --region, or --store-endpoint outside AWS (%v)", err)
	}
	s.Region = cfg.Region
	return nil
}
