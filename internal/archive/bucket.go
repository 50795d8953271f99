package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"netbank/cluster/kek"
)

// singlePutBytesMax is the size above which minio-go uploads in pieces.
const singlePutBytesMax = 16 << 20

// bucket is the storage in S3.
type bucket struct {
	client       *minio.Client // makes one attempt, because a second one may write a name twice
	multipart    *minio.Client // repeats a piece of an upload, which writes no name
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
	if s3.CurrentKeys != nil {
		b.keys = credentials.New(currentKeys(s3.CurrentKeys.Load))
	} else if b.keys, err = s3.keys(); err != nil {
		return nil, err
	}
	options := minio.Options{
		Creds: b.keys, Secure: endpoint.Scheme == "https", Region: cmp.Or(s3.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
	}
	if s3.VirtualHosted {
		if net.ParseIP(endpoint.Hostname()) != nil {
			return nil, fmt.Errorf("--archive-virtual-hosted needs a host name in --archive-endpoint, not the address %s", endpoint.Hostname())
		}
		options.BucketLookup = minio.BucketLookupDNS
	}
	if b.multipart, err = minio.New(endpoint.Host, &options); err == nil {
		options.MaxRetries = 1
		b.client, err = minio.New(endpoint.Host, &options)
	}
	if err != nil {
		return nil, fmt.Errorf("--archive-endpoint: %w", err)
	}
	return b, nil
}

// Keys sign the requests to S3.
type Keys = credentials.Value

// KeySource has keys that may change.
type KeySource interface{ Load() *Keys }

// ReadKeys returns the keys that the file or the environment has now.
func (s3 S3) ReadKeys() (*Keys, error) {
	source, err := s3.keys()
	if err != nil {
		return nil, err
	}
	return retrieveKeys(source)
}

// currentKeys is a credentials.Provider that is never cached.
type currentKeys func() *Keys

func (k currentKeys) IsExpired() bool         { return true }
func (k currentKeys) Retrieve() (Keys, error) { return *k(), nil }
func (k currentKeys) RetrieveWithCredContext(*credentials.CredContext) (Keys, error) {
	return *k(), nil
}

// KeysFile returns the file with the keys; empty: they are in the environment.
func (s3 S3) KeysFile() string {
	return cmp.Or(s3.Credentials, os.Getenv("AWS_SHARED_CREDENTIALS_FILE"))
}

// keys returns the credentials of the file or of the environment. No metadata service is ever asked.
func (s3 S3) keys() (*credentials.Credentials, error) {
	keys := credentials.NewEnvAWS()
	if file := s3.KeysFile(); file != "" {
		info, err := os.Stat(file)
		if err == nil {
			err = kek.CheckSecret(file, info)
		}
		if err != nil {
			return nil, fmt.Errorf("--archive-credentials: %w", err)
		}
		keys = credentials.NewFileAWSCredentials(file, "")
	}
	_, err := retrieveKeys(keys)
	if err != nil && s3.KeysFile() != "" {
		err = fmt.Errorf("%s: %w", s3.KeysFile(), err)
	}
	return keys, err
}

func retrieveKeys(source *credentials.Credentials) (*Keys, error) {
	found, err := source.GetWithContext(nil)
	if err != nil || found.AccessKeyID == "" || found.SecretAccessKey == "" { // the error may quote a secret
		return nil, errors.New("there are no keys for S3; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a file in --archive-credentials " +
			"that has aws_access_key_id and aws_secret_access_key under [default], in UTF-8")
	}
	return &found, nil
}

// failed translates an error of the client.
func (b *bucket) failed(err error) error {
	switch code := minio.ToErrorResponse(err).Code; {
	case err == nil:
		return nil
	case code == minio.NoSuchKey:
		return fs.ErrNotExist
	case code == "PathStyleDomainForbidden":
		return fmt.Errorf("%w; set --archive-virtual-hosted", err)
	}
	b.keys.Expire() // the file may have new ones
	return err
}

// transient is true unless the service has said that the request is wrong or forbidden.
func (b *bucket) transient(err error) bool {
	answer, _ := errors.AsType[minio.ErrorResponse](err)
	switch answer.Code {
	case "RequestTimeout", "IncompleteBody", "BadDigest", "ExpiredToken", "OperationAborted":
		return true
	}
	return answer.StatusCode/100 != 4 || answer.StatusCode == http.StatusRequestTimeout || answer.StatusCode == http.StatusTooManyRequests
}

func (b *bucket) prepare(bool) error { return nil }

// progressHook is read by minio-go as it sends. The body tells nothing, because it is read ahead for its checksum.
type progressHook func()

func (h progressHook) Read(sent []byte) (int, error) {
	h()
	return len(sent), nil
}

func (b *bucket) put(ctx context.Context, name string, body io.Reader, size int64, progress func()) error {
	client := b.client
	if size > singlePutBytesMax {
		client = b.multipart
	}
	_, err := client.PutObject(ctx, b.name, path.Join(b.prefix, name), body, size, minio.PutObjectOptions{SendContentMd5: true, Progress: progressHook(progress)})
	return b.failed(err)
}

func (b *bucket) stat(ctx context.Context, name string) error {
	_, err := b.client.StatObject(ctx, b.name, path.Join(b.prefix, name), minio.StatObjectOptions{})
	return b.failed(err)
}

func (b *bucket) get(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	var options minio.GetObjectOptions
	if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	body, _, header, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, path.Join(b.prefix, name), options)
	if err == nil && offset > 0 && header.Get("Content-Range") == "" {
		body.Close()
		return nil, errors.New("the answer ignores the Range header; let the proxy pass it on")
	}
	return body, b.failed(err)
}

func (b *bucket) list(ctx context.Context, folder string, only listRange, progress func()) (all []object, _ error) {
	options := minio.ListObjectsOptions{Prefix: strings.TrimPrefix(path.Join(b.prefix, folder)+"/", "/"), MaxKeys: only.count}
	if only.after != "" {
		options.StartAfter = options.Prefix + only.after
	}
	for found := range b.client.ListObjectsIter(ctx, b.name, options) {
		if found.Err != nil {
			return nil, b.failed(found.Err)
		}
		progress()
		if all = append(all, object{strings.Trim(strings.TrimPrefix(found.Key, options.Prefix), "/"), found.Size}); len(all) == only.count {
			break
		}
	}
	return all, ctx.Err() // which ends the list early
}

func (b *bucket) remove(ctx context.Context, name string) error {
	if err := b.failed(b.client.RemoveObject(ctx, b.name, path.Join(b.prefix, name), minio.RemoveObjectOptions{})); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
