"""A client of one MinIO server, with one object per key."""

import os
from io import BytesIO

from minio import Minio
from minio.error import MinioException, S3Error
from urllib3 import PoolManager


class Store:
    unknown = (MinioException,)

    def __init__(self, index: int) -> None:
        self.node = f"minio{index % 4 + 1}"
        self.http = PoolManager(timeout=float(os.environ["TIMEOUT"]), retries=False)
        self.s3 = Minio(
            f"{self.node}:9000",
            access_key="minioadmin",
            secret_key="minioadmin",
            secure=False,
            region="us-east-1",
            http_client=self.http,
        )
        if index == 0 and not self.s3.bucket_exists("test"):
            self.s3.make_bucket("test")

    def read(self, key: str) -> bytes | None:
        try:
            return self.s3.get_object("test", key).read()
        except S3Error as error:
            if error.code != "NoSuchKey":
                raise
            return None

    def write(self, key: str, value: int) -> None:
        data = b"%d" % value
        self.s3.put_object("test", key, BytesIO(data), len(data))

    def close(self) -> None:
        self.http.clear()
