package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"netbank/cluster/kek"
)

// bucket is the storage in S3.
type bucket struct {
	client       *minio.Client
	keys         *credentials.Credentials
	name, prefix string
}

// openBucket takes what follows s3://.
func openBucket(location string, s3 S3) (*bucket, error) {
	name, prefix, _ := strings.Cut(location, "/")
	if err := s3utils.CheckValidBucketNameStrict(name); err != nil { // the name is not shown, because it may be keys and a host
		return nil, fmt.Errorf("the archive must be s3://bucket/prefix: %w", err)
	}
	endpoint, err := url.Parse(cmp.Or(s3.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL")))
	if err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http" || endpoint.Host == "" || endpoint.User != nil || len(endpoint.Path) > 1 {
		return nil, errors.New("an archive in S3 needs --archive-endpoint with a scheme and a host only, such as https://s3.eu-central-1.amazonaws.com")
	}
	b := &bucket{name: name, prefix: path.Clean("/" + prefix)[1:]}
	if b.keys, err = s3.keys(); err != nil {
		return nil, err
	}
	b.client, err = minio.New(endpoint.Host, &minio.Options{
		Creds: b.keys, Secure: endpoint.Scheme == "https", MaxRetries: 3, Region: cmp.Or(s3.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
	})
	if err != nil {
		return nil, fmt.Errorf("--archive-endpoint: %w", err)
	}
	return b, nil
}

// keys returns the credentials of the file or of the environment. No metadata service is ever asked.
func (s3 S3) keys() (*credentials.Credentials, error) {
	keys := credentials.NewEnvAWS()
	if file := cmp.Or(s3.Credentials, os.Getenv("AWS_SHARED_CREDENTIALS_FILE")); file != "" {
		info, err := os.Stat(file)
		if err == nil {
			err = kek.CheckSecret(file, info)
		}
		if err != nil {
			return nil, fmt.Errorf("--archive-credentials: %w", err)
		}
		keys = credentials.NewFileAWSCredentials(file, "")
	}
	if found, err := keys.GetWithContext(nil); err != nil || found.AccessKeyID == "" || found.SecretAccessKey == "" { // the error may quote a secret
		return nil, errors.New("there are no keys for S3; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a file in --archive-credentials " +
			"that has aws_access_key_id and aws_secret_access_key under [default]")
	}
	return keys, nil
}

// failed translates an error of the client.
func (b *bucket) failed(name string, err error) error {
	switch {
	case err == nil:
		return nil
	case minio.ToErrorResponse(err).Code == minio.NoSuchKey:
		err = fs.ErrNotExist
	default:
		b.keys.Expire() // the file may have new ones
	}
	return fmt.Errorf("s3://%s: %w", path.Join(b.name, b.prefix, name), err)
}

func (b *bucket) prepare(bool) error { return nil }

func (b *bucket) put(ctx context.Context, name string, body io.Reader, size int64) error {
	_, err := b.client.PutObject(ctx, b.name, path.Join(b.prefix, name), body, size, minio.PutObjectOptions{SendContentMd5: true})
	return b.failed(name, err)
}

func (b *bucket) get(ctx context.Context, name string) (io.ReadCloser, error) {
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, path.Join(b.prefix, name), minio.GetObjectOptions{})
	return body, b.failed(name, err)
}

func (b *bucket) list(ctx context.Context, folder string, found func(string)) error {
	prefix := strings.TrimPrefix(path.Join(b.prefix, folder)+"/", "/")
	for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix}) {
		if object.Err != nil {
			return b.failed(folder, object.Err)
		}
		found(strings.Trim(strings.TrimPrefix(object.Key, prefix), "/"))
	}
	return ctx.Err() // which ends the list early
}

func (b *bucket) remove(ctx context.Context, name string) error {
	return b.failed(name, b.client.RemoveObject(ctx, b.name, path.Join(b.prefix, name), minio.RemoveObjectOptions{}))
}
