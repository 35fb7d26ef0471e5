# The image of the site, the workers and the migrations. It has no servers of its own.
# `docker build --target emulator .` makes one of the archive emulator instead.
FROM python:3.15-slim-bookworm AS base
# Process 1 ignores SIGTERM until it has a handler, so tini takes that place.
RUN apt-get update && \
    apt-get install --yes --no-install-recommends tini && \
    rm -rf /var/lib/apt/lists/*
RUN useradd --system --uid 10001 --no-create-home ppcfetch && \
    install -d -o ppcfetch -g ppcfetch /data
ENV PYTHONUNBUFFERED=1

FROM base AS emulator
COPY requirements/emulator.lock requirements/
RUN pip install --no-cache-dir --require-hashes -r requirements/emulator.lock
COPY fixtures /emulator/fixtures
# The files have the modes of the checkout, which may be for its owner only.
RUN chmod -R a+rX /emulator
USER ppcfetch
WORKDIR /emulator
EXPOSE 8100
ENTRYPOINT ["tini", "-s", "--", "python", "-m", "fixtures.emulator", "--host", "0.0.0.0", "--port", "8100", "--demo"]

FROM base AS build
WORKDIR /build
COPY requirements.lock ./
RUN python -m venv /opt/ppcfetch && \
    /opt/ppcfetch/bin/pip install --no-cache-dir --require-hashes -r requirements.lock
COPY . .
RUN /opt/ppcfetch/bin/pip install --no-cache-dir --no-deps --no-build-isolation --no-index .

FROM base
# The models with which `ppcfetch transcribe` reads the words in pictures.
RUN apt-get update && \
    apt-get install --yes --no-install-recommends $(printf 'tesseract-ocr-script-%s ' \
        latn viet cyrl grek arab hebr deva thai hang jpan hans hant) && \
    rm -rf /var/lib/apt/lists/*
COPY --from=build /opt/ppcfetch /opt/ppcfetch
ENV PATH=/opt/ppcfetch/bin:$PATH PPCFETCH_HOST=0.0.0.0 PPCFETCH_DATA_DIR=/data
# With this mark, commands refuse to write a file that would vanish with the container.
ENV PPCFETCH_IN_IMAGE=1
USER ppcfetch
WORKDIR /data
EXPOSE 8000
ENTRYPOINT ["tini", "-s", "--", "ppcfetch"]
CMD ["web"]
