package s3

import (
	"encoding/xml"
	"net/http"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/metrics"
	"github.com/versity/versitygw/s3api/controllers"
)

// Buckets cannot have some settings of S3. Tools such as Terraform read them all, so a read gets
// S3's response for a bucket without that setting. A write gets 501.

const namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// rawXML is a document whose content is XML already.
type rawXML struct {
	XMLName xml.Name
	Content string `xml:",innerxml"`
}

func rootOf(name, content string) rawXML {
	return rawXML{xml.Name{Space: namespace, Local: name}, content}
}

// absentSetting returns the controller for a read of an unsupported bucket setting; nil for other
// operations.
func (c *call) absentSetting() controllers.Controller {
	const complete = "<IsTruncated>false</IsTruncated>"
	shows := func(action auth.Action, root, content string) controllers.Controller {
		return c.ifAllowed(action, replyWith(rootOf(root, content), nil))
	}
	notFound := func(action auth.Action, code string) controllers.Controller {
		return c.ifAllowed(action,
			replyWith(nil, refusal(http.StatusNotFound, code, "The bucket has no such configuration.")))
	}
	switch c.action {
	case metrics.ActionGetBucketAccelerateConfiguration:
		return shows(auth.GetAccelerateConfigurationAction, "AccelerateConfiguration", "")
	case metrics.ActionGetBucketLogging:
		return shows(auth.GetBucketLoggingAction, "BucketLoggingStatus", "")
	case metrics.ActionGetBucketNotificationConfiguration:
		return shows(auth.GetBucketNotificationAction, "NotificationConfiguration", "")
	case metrics.ActionGetBucketRequestPayment:
		return shows(auth.GetBucketRequestPaymentAction, "RequestPaymentConfiguration",
			"<Payer>BucketOwner</Payer>")
	case metrics.ActionGetBucketReplication:
		return notFound(auth.GetReplicationConfigurationAction, "ReplicationConfigurationNotFoundError")
	case metrics.ActionGetBucketAnalyticsConfiguration:
		return notFound(auth.GetAnalyticsConfigurationAction, "NoSuchConfiguration")
	case metrics.ActionGetBucketIntelligentTieringConfiguration:
		return notFound(auth.GetIntelligentTieringConfigurationAction, "NoSuchConfiguration")
	case metrics.ActionGetBucketInventoryConfiguration:
		return notFound(auth.GetInventoryConfigurationAction, "NoSuchConfiguration")
	case metrics.ActionGetBucketMetricsConfiguration:
		return notFound(auth.GetMetricsConfigurationAction, "NoSuchConfiguration")
	case metrics.ActionListBucketAnalyticsConfigurations:
		return shows(auth.GetAnalyticsConfigurationAction, "ListBucketAnalyticsConfigurationResult",
			complete)
	case metrics.ActionListBucketIntelligentTieringConfigurations:
		return shows(auth.GetIntelligentTieringConfigurationAction,
			"ListBucketIntelligentTieringConfigurationsOutput", complete)
	case metrics.ActionListBucketInventoryConfigurations:
		return shows(auth.GetInventoryConfigurationAction, "ListInventoryConfigurationsResult", complete)
	case metrics.ActionListBucketMetricsConfigurations:
		return shows(auth.GetMetricsConfigurationAction, "ListMetricsConfigurationsResult", complete)
	}
	return nil
}

// ifAllowed returns a controller that authorizes an action on the bucket's settings before it runs
// another.
func (c *call) ifAllowed(action auth.Action, run controllers.Controller) controllers.Controller {
	return func(ctx fiber.Ctx) (*controllers.Response, error) {
		if err := c.mayConfigure(action); err != nil {
			return &controllers.Response{}, err
		}
		return run(ctx)
	}
}
