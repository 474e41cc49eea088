services:
  broker:
    image: rabbitmq
    restart: always
    volumes: ["data:/data"]
    healthcheck: { test: amqp-declare-queue -q health, interval: 3s, retries: 100 }
volumes:
  data:
